/* Where logs are kept apart, two directories are one set of data. Each has a note that names the
 * other, and both begin with the same number: zklua.logs beside the snapshots, zklua.data beside
 * the logs. One without the other means that a disk is not mounted, or that something else was
 * begun in its place: what is there would start, as an old state that looks whole. So nothing
 * begins then, and nothing is made there.
 *
 * Apache leaves no notes, but has made both directories before its first snapshot. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "store/internal.h"

#define LOGS_NOTE "zklua.logs"
#define DATA_NOTE "zklua.data"
#define NUMBER_SIZE 16 /* hex digits */

struct note {
    bool found;
    int error; /* -errno: it may exist, but cannot be read */
    char number[NUMBER_SIZE + 1];
    char other[ZKL_DIRECTORY_SIZE_MAX]; /* as it was called then */
};

static void read_note(const struct zkl_place *place, const char *directory, const char *name,
                      struct note *note)
{
    const struct zkl_files *files = place->files;
    char text[NUMBER_SIZE + 1 + ZKL_DIRECTORY_SIZE_MAX] = "";
    memset(note, 0, sizeof *note);
    int file = files->open(files->context, directory, name, ZKL_OPEN_READ);
    if (file < 0) {
        if (file != -ENOENT && file != -ENOTDIR) note->error = file;
        return;
    }
    note->found = true;
    int64_t size = zkl_file_read(files, file, text, sizeof text - 1, 0);
    if (size < 0) note->error = (int)size;
    files->close(files->context, file);
    for (char *c = text; *c != 0; c++) { /* it is shown to a person: one plain line */
        if ((unsigned char)*c < ' ') *c = 0;
    }
    if (strlen(text) <= NUMBER_SIZE) return; /* nobody's other half */
    memcpy(note->number, text, NUMBER_SIZE);
    strcpy(note->other, text + NUMBER_SIZE + 1);
}

/* How many files of a kind a directory holds; none where it is not there. */
static size_t count(int (*list)(struct zkl_listing *, const struct zkl_place *),
                    const struct zkl_place *place)
{
    struct zkl_listing listing;
    if (list(&listing, place) != 0) return 0;
    size_t found = listing.count;
    zkl_listing_free(&listing);
    return found;
}

/* `condition` opens a parenthesis, which this closes. */
static int advise(const struct zkl_place *place, struct zkl_store_report *report,
                  const char *condition, const char *alone)
{
    int status = zkl_advise(place, report, condition, alone);
    zkl_extend_headline(report, ")");
    return status;
}

static int no_logs(const struct zkl_place *place, const struct note *note,
                   struct zkl_store_report *report)
{
    if (!place->apart) {
        return zkl_damaged(report, 0, 0,
                           "%s is incomplete: its transaction logs are in %s; pass "
                           "the zoo.cfg that sets this as dataLogDir (if the logs "
                           "were moved to the data directory, remove " LOGS_NOTE ")",
                           place->data, note->other);
    }
    char alone[ZKL_DIRECTORY_SIZE_MAX + 128];
    snprintf(alone, sizeof alone,
             "create that directory and remove %s/" LOGS_NOTE
             " to start from the newest snapshot alone",
             place->data);
    zkl_damaged(report, 0, 0, "the transaction logs of %s are not in %s", place->data, place->log);
    return advise(place, report,
                  "; check that the disk is mounted (if the logs are permanently lost, ", alone);
}

/* A beginning that nobody has written to yet has lost nothing. */
static int no_snapshots(const struct zkl_place *place, const struct note *note,
                        struct zkl_store_report *report)
{
    if (count(zkl_list_snapshots, place) > 0 || count(zkl_list_logs, place) == 0) return 0;
    char alone[ZKL_DIRECTORY_SIZE_MAX + 128];
    snprintf(alone, sizeof alone, "remove %s/" DATA_NOTE " to recover from the logs alone",
             place->log);
    zkl_damaged(report, 0, 0,
                "the snapshots for the transaction logs in %s are not in %s (they were in %s)",
                place->log, place->data, note->other);
    return advise(place, report,
                  "; check that the disk is mounted (if the snapshots are permanently lost, ",
                  alone);
}

static int no_notes(const struct zkl_place *place, struct zkl_store_report *report)
{
    struct zkl_listing logs;
    int status = zkl_listing_read(&logs, place, place->log);
    if (status == 0) zkl_listing_free(&logs);
    if (status != -ENOENT || count(zkl_list_snapshots, place) == 0) return 0;
    zkl_damaged(report, 0, 0,
                "%s has snapshots, but the transaction log directory %s does not exist",
                place->data, place->log);
    return advise(place, report, "; check that the disk is mounted (if there are no logs, ",
                  "create that directory");
}

static int stop_at_first(void *user, const char *name)
{
    (void)user;
    (void)name;
    return 1;
}

/* Whoever names version-2 itself would begin with nothing inside it. */
static int check_depth(const struct zkl_place *place, struct zkl_store_report *report)
{
    const struct zkl_files *files = place->files;
    struct zkl_listing listing;
    bool found = false;
    if (files->list(files->context, place->data, stop_at_first, NULL) != -ENOENT) return 0;
    int status = zkl_listing_read(&listing, place, place->top);
    if (status == -ENOENT) return 0;
    if (status != 0) return zkl_failed(report, status, "cannot list %s", place->top);
    for (size_t i = 0; i < listing.count; i++) {
        enum zkl_file_kind kind = listing.items[i].kind;
        found = found || (kind >= ZKL_FILE_SNAPSHOT && kind <= ZKL_FILE_SNAPSHOT_SNAPPY);
    }
    zkl_listing_free(&listing);
    if (!found) return 0;
    return zkl_damaged(report, 0, 0,
                       "%s contains snapshots directly; pass the data directory, "
                       "which is the parent of version-2",
                       place->top);
}

int zkl_halves_check(const struct zkl_place *place, struct zkl_store_report *report)
{
    struct note logs, data;
    int status = check_depth(place, report);
    if (status != 0) return status;
    read_note(place, place->data, LOGS_NOTE, &logs);
    read_note(place, place->log, DATA_NOTE, &data);
    /* A note that cannot be read must not pass for a missing disk. Without either note, a later
     * step reports what is wrong with the directory. */
    if (logs.error != 0 && (logs.found || data.found)) {
        return zkl_failed(report, logs.error, "cannot read %s/" LOGS_NOTE, place->data);
    }
    if (data.error != 0 && (logs.found || data.found)) {
        return zkl_failed(report, data.error, "cannot read %s/" DATA_NOTE, place->log);
    }
    if (logs.found && !data.found) return no_logs(place, &logs, report);
    if (data.found && !logs.found) return no_snapshots(place, &data, report);
    if (!logs.found) return place->apart ? no_notes(place, report) : 0;
    if (strcmp(logs.number, data.number) == 0) return 0;
    zkl_damaged(report, 0, 0,
                "the transaction logs in %s do not belong to %s: they were "
                "started while the original logs were missing, or are from "
                "another server; restore the matching logs (their " DATA_NOTE " begins with %s)",
                place->log, place->data, logs.number);
    if (!zkl_role_has_replicas(place->role)) return -EBADMSG;
    return advise(place, report, " (if they are permanently lost, ", "");
}

static int write_note(const struct zkl_place *place, const char *directory, const char *name,
                      const char *number, const char *other)
{
    char text[NUMBER_SIZE + 2 + ZKL_DIRECTORY_SIZE_MAX];
    int size = snprintf(text, sizeof text, "%s %s\n", number, other);
    return zkl_file_make(place->files, directory, name, text, (size_t)size);
}

/* That of the logs first: alone it stops nobody whose snapshots are there, or who has no logs. */
int zkl_halves_join(const struct zkl_place *place, uint64_t seed, struct zkl_store_report *report)
{
    struct note logs, data;
    if (!place->apart) return 0;
    read_note(place, place->data, LOGS_NOTE, &logs);
    read_note(place, place->log, DATA_NOTE, &data);
    if (logs.found) return 0; /* and so is the other: check */
    if (!data.found) {
        snprintf(data.number, sizeof data.number, "%016llx", (unsigned long long)seed);
    }
    int status = write_note(place, place->log, DATA_NOTE, data.number, place->data);
    if (status == 0) status = write_note(place, place->data, LOGS_NOTE, data.number, place->log);
    if (status == 0 || zkl_is_full(status)) return 0; /* a full disk can still be read */
    return zkl_failed(report, status, "cannot write " LOGS_NOTE " and " DATA_NOTE);
}
