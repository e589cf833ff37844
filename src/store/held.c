/* What the disk of a member holds, as it is quoted to others: two epochs and the last transaction. */
#include <errno.h>
#include <string.h>

#include "store/running.h"

#define REMOVE_EPOCHS                                                                              \
    "remove " ZKL_ACCEPTED_EPOCH " and " ZKL_CURRENT_EPOCH ", and the server takes the epoch "     \
    "from its last transaction"

static int read_one(const struct zkl_place *place, const char *name, int64_t *epoch,
                    struct zkl_store_report *report)
{
    int status = zkl_epoch_read(place, name, epoch);
    if (status == 0) return 0;
    if (status != -EBADMSG) {
        return zkl_failed(report, status, "cannot read %s/%s", place->data, name);
    }
    zkl_damaged(report, 0, 0, "%s/%s does not contain a valid epoch number", place->data, name);
    return zkl_advise(place, report, "; ", REMOVE_EPOCHS);
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int write_if_new(struct zkl_store *store, const char *name, int64_t epoch, int64_t *written)
{
    int status = 0;
    if (epoch == *written) return 0;
    do status = zkl_epoch_write(&store->held, name, epoch);
    while (zkl_is_full(status) && zkl_store_make_room(store, &store->log_purger));
    *written = epoch;
    return status;
}

int zkl_store_epochs(struct zkl_store *store, const struct zkl_held *held,
                     struct zkl_store_report *report)
{
    ZKL_ASSERT(held->accepted_epoch >= held->current_epoch && held->current_epoch >= 0);
    int status = zkl_store_usable(store, report);
    if (status != 0) return status;
    /* The promise first: it is never behind the other. */
    status = write_if_new(store, ZKL_ACCEPTED_EPOCH, held->accepted_epoch,
                          &store->epochs.accepted_epoch);
    if (status == 0) {
        status = write_if_new(store, ZKL_CURRENT_EPOCH, held->current_epoch,
                              &store->epochs.current_epoch);
    }
    store->failure = status;
    if (status == 0 && store->awaits_first_sync && held->current_epoch > 0) {
        store->awaits_first_sync = false;
        return store->failure = zkl_initialize_remove(&store->place, report);
    }
    if (status == 0) return 0;
    return zkl_failed(report, status, "cannot write the epoch files in %s; %s, then restart",
                      store->place.data, zkl_write_remedy(status));
}

/* Its ensemble may have gone on meanwhile, with other writes under the same numbers: no leader would notice,
 * and which of them are right only a person knows. */
int zkl_store_alone(struct zkl_store *store, struct zkl_store_report *report)
{
    int64_t epoch, before;
    memset(report, 0, sizeof *report);
    if (zkl_epoch_read(&store->held, ZKL_CURRENT_EPOCH, &epoch) == 0 && epoch == ZKL_NO_EPOCH)
        return 0;
    int status = zkl_number_read(&store->held, ZKL_ALONE_NAME, INT64_MAX, &before);
    if (status == 0 && before < 0) {
        status = zkl_epoch_write(&store->held, ZKL_ALONE_NAME, store->mark.mark.zxid);
    }
    if (status == 0 || status == -EBADMSG) return 0;
    return zkl_failed(report, status, "cannot write %s/" ZKL_ALONE_NAME, store->place.data);
}

int zkl_alone_check(const struct zkl_place *place, int64_t last, struct zkl_store_report *report)
{
    int64_t before = -1;
    int status = zkl_number_read(place, ZKL_ALONE_NAME, INT64_MAX, &before);
    if (status == 0 && (before < 0 || before == last)) return 0;
    if (status != 0 && status != -EBADMSG) {
        return zkl_failed(report, status, "%s/" ZKL_ALONE_NAME, place->data);
    }
    zkl_headline(report,
                 "%s was written by a standalone server from zxid 0x%llx to 0x%llx, and the "
                 "ensemble may have different writes with these zxids",
                 place->data, (unsigned long long)before, (unsigned long long)last);
    if (zkl_role_has_replicas(place->role)) {
        zkl_extend_headline(report,
                            "; if the other members have no leader and should get this data, "
                            "remove " ZKL_ALONE_NAME " from it and copy it to all of them");
    }
    zkl_advise(place, report, zkl_role_has_replicas(place->role) ? "; otherwise " : "; ",
               "remove " ZKL_ALONE_NAME " from it to keep this data");
    return -EEXIST;
}

static int refuse_alone(struct zkl_store *store, struct zkl_store_report *report)
{
    const struct zkl_place *held = &store->held;
    int64_t before;
    int status = zkl_alone_check(&store->place, store->mark.mark.zxid, report);
    if (status != 0) return status;
    status = zkl_number_read(held, ZKL_ALONE_NAME, INT64_MAX, &before);
    if (status == 0 && before >= 0) { /* it has written nothing */
        status = held->files->remove(held->files->context, held->data, ZKL_ALONE_NAME);
        if (status == 0) status = zkl_sync_names(held->files, held->data);
    }
    return status == 0 ? 0 : zkl_failed(report, status, "%s/" ZKL_ALONE_NAME, store->place.data);
}

int zkl_epochs_read(const struct zkl_place *place, struct zkl_held *files,
                    struct zkl_store_report *report)
{
    int64_t accepted, current;
    int status = read_one(place, ZKL_ACCEPTED_EPOCH, &accepted, report);
    if (status == 0) status = read_one(place, ZKL_CURRENT_EPOCH, &current, report);
    if (status != 0) return status;
    if (accepted != ZKL_NO_EPOCH && accepted < current) {
        zkl_damaged(report, 0, 0,
                    "%s: " ZKL_ACCEPTED_EPOCH " is %lld and " ZKL_CURRENT_EPOCH
                    " %lld, but the current epoch cannot be later than "
                    "the accepted epoch: one of the files is from "
                    "another time or server",
                    place->data, (long long)accepted, (long long)current);
        return zkl_advise(place, report, "; ", REMOVE_EPOCHS);
    }
    files->accepted_epoch = accepted;
    files->current_epoch = current;
    return 0;
}

int zkl_store_held(struct zkl_store *store, struct zkl_held *held, struct zkl_store_report *report)
{
    struct zkl_held files = { .zxid = store->mark.mark.zxid };
    memset(report, 0, sizeof *report);
    int status = refuse_alone(store, report);
    if (status == 0) status = zkl_epochs_read(&store->place, &files, report);
    if (status != 0) return status;
    held->zxid = files.zxid;
    held->current_epoch = later(files.current_epoch, files.zxid >> 32);
    held->accepted_epoch = later(files.accepted_epoch, held->current_epoch);
    /* What is told from here on must be there when the log that says so is cut. */
    store->epochs = files;
    status = zkl_initialize_read(store, held, files.current_epoch == ZKL_NO_EPOCH, report);
    if (status != 0) return status;
    const struct zkl_store_report warning = *report;
    status = zkl_store_epochs(store, held, report);
    if (status == 0) *report = warning;
    return status;
}

int zkl_store_write_file(struct zkl_store *store, const char *directory, const char *name,
                         int (*write)(const struct zkl_place *place, const void *content),
                         const void *content, struct zkl_store_report *report)
{
    int status = zkl_store_usable(store, report);
    if (status != 0) return status;
    do status = write(&store->held, content);
    while (zkl_is_full(status) && zkl_store_make_room(store, &store->log_purger));
    store->failure = status;
    if (status == 0) return 0;
    return zkl_failed(report, status, "cannot write %s/%s; %s, then restart", directory, name,
                      zkl_write_remedy(status));
}

static int write_mismatches(const struct zkl_place *place, const void *mismatches)
{
    return zkl_mismatches_write(place, mismatches);
}

int zkl_store_write_mismatches(struct zkl_store *store, const struct zkl_mismatches *mismatches,
                               struct zkl_store_report *report)
{
    return zkl_store_write_file(store, store->place.log, ZKL_MISMATCHES_NAME, write_mismatches,
                                mismatches, report);
}
