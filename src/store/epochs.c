/* acceptedEpoch and currentEpoch: what a member of an ensemble has promised, as Apache keeps it, a
 * number of text each. The first is the last epoch whose leader it agreed to hear, the second that
 * of the history that it holds.
 *
 * A history is logged before its epoch is written, and the power may fail in between. Who holds one
 * transaction of an epoch holds all that came before, so the epoch of the last one counts where the
 * file is behind it, or is not there: tests/sim/epochs_main.lua has every moment of two failures.
 * Nothing else that does not fit is explained by a failure. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "store/internal.h"

#define TEXT_SIZE_MAX 32

int zkl_number_read(const struct zkl_place *place, const char *name, int64_t max, int64_t *value)
{
    char text[TEXT_SIZE_MAX + 1];
    *value = -1;
    int64_t size = zkl_file_get(place->files, place->data, name, text, TEXT_SIZE_MAX);
    if (size == -ENOENT) return 0;
    if (size < 0) return (int)size;
    text[size] = 0;
    size_t digits = strspn(text, "0123456789");
    bool alone = digits + strspn(text + digits, " \r\n") == (size_t)size;
    if (digits == 0 || !alone || size == TEXT_SIZE_MAX) return -EBADMSG;
    int64_t number = 0;
    for (size_t i = 0; i < digits; i++) {
        int64_t digit = text[i] - '0';
        if (number > (max - digit) / 10) return -EBADMSG;
        number = number * 10 + digit;
    }
    *value = number;
    return 0;
}

/* A zxid has room for 31 bits of it. */
int zkl_epoch_read(const struct zkl_place *place, const char *name, int64_t *epoch)
{
    return zkl_number_read(place, name, INT32_MAX, epoch);
}

int zkl_epoch_write(const struct zkl_place *place, const char *name, int64_t epoch)
{
    char text[TEXT_SIZE_MAX];
    int size = snprintf(text, sizeof text, "%lld", (long long)epoch);
    return zkl_file_make(place->files, place->data, name, text, (size_t)size);
}

/* Votes are ranked by epoch first. With the epoch of its deleted data, an empty member would beat one
 * that has data of an earlier epoch, and would vote in spite of db.autocreate=false. */
int zkl_epoch_forget(const struct zkl_place *place, struct zkl_store_report *report)
{
    int64_t epoch;
    int status = zkl_epoch_read(place, ZKL_CURRENT_EPOCH, &epoch);
    if (status != 0 || epoch <= 0) return 0; /* zkl_epochs_read reports an invalid file */
    status = place->files->remove(place->files->context, place->data, ZKL_CURRENT_EPOCH);
    if (status == 0) status = zkl_sync_names(place->files, place->data);
    if (status != 0) {
        return zkl_failed(report, status, "cannot remove %s/" ZKL_CURRENT_EPOCH, place->data);
    }
    zkl_warn(report,
             "%s has no snapshot or transaction log, but " ZKL_CURRENT_EPOCH
             " was %lld; this member "
             "starts as an empty one",
             place->data, (long long)epoch);
    return 0;
}

int zkl_epochs_keep(const struct zkl_place *place, int64_t zxid)
{
    int64_t accepted, current, epoch = zxid >> 32;
    int status = zkl_epoch_read(place, ZKL_ACCEPTED_EPOCH, &accepted);
    if (status == 0) status = zkl_epoch_read(place, ZKL_CURRENT_EPOCH, &current);
    if (status != 0) return status == -EBADMSG ? 0 : status;
    if (accepted != ZKL_NO_EPOCH && accepted < epoch) {
        status = zkl_epoch_write(place, ZKL_ACCEPTED_EPOCH, epoch);
    }
    if (status != 0 || current == ZKL_NO_EPOCH || current >= epoch) return status;
    return zkl_epoch_write(place, ZKL_CURRENT_EPOCH, epoch);
}
