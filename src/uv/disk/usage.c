/* See usage.h. */
#define _POSIX_C_SOURCE 200809L /* fstatat */
#define _DEFAULT_SOURCE

#include "uv/disk/usage.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The last snapshot is the one with the highest zxid. */
static void note_snapshot(struct zkl_usage_figures *found, const char *name, time_t made)
{
    static const char SNAPSHOT[] = "snapshot.";
    char *end;
    if (strncmp(name, SNAPSHOT, sizeof SNAPSHOT - 1) != 0) return;
    long long zxid = strtoll(name + sizeof SNAPSHOT - 1, &end, 16);
    bool is_whole = *end == '\0' || strcmp(end, ".gz") == 0 || strcmp(end, ".snappy") == 0;
    if (!is_whole || (found->snapshot_s > 0 && zxid < found->snapshot_zxid)) return;
    found->snapshot_zxid = zxid;
    found->snapshot_s = made;
}

/* Of all files in version-2 below `directory`; 0 where there is none. */
static int64_t look_at_files(const char *directory, struct zkl_usage_figures *found)
{
    char name[PATH_MAX];
    snprintf(name, sizeof name, "%s/version-2", directory);
    DIR *files = opendir(name);
    if (files == NULL) return 0;
    int64_t total = 0;
    struct dirent *file;
    while ((file = readdir(files)) != NULL) {
        struct stat status;
        if (fstatat(dirfd(files), file->d_name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISREG(status.st_mode)) {
            total += status.st_size;
            note_snapshot(found, file->d_name, status.st_mtim.tv_sec);
        }
    }
    closedir(files);
    return total;
}

static void measure(void *argument)
{
    struct zkl_usage *usage = argument;
    struct zkl_usage_figures *found = &usage->found;
    const char *logs = usage->directories->log_directory;
    uint64_t start = uv_hrtime();
    *found = (struct zkl_usage_figures) { 0 };
    found->data_bytes = look_at_files(usage->directories->data_directory, found);
    found->log_bytes = logs != NULL ? look_at_files(logs, found) : found->data_bytes;
    found->was_slow = (uv_hrtime() - start) / 1000000 > ZKL_USAGE_WAIT_MS;
}

void zkl_usage_settle(struct zkl_usage *usage, int64_t now_ms)
{
    if (usage->timer.job == ZKL_TIMED_NONE || !zkl_worker_take(&usage->worker)) return;
    zkl_job_timer_end(&usage->timer, now_ms);
    usage->known = usage->found;
}

void zkl_usage_report(struct zkl_usage *usage, const struct zkl_store_options *directories,
                      int64_t now_ms, struct zkl_report *report)
{
    if (zkl_worker_free(&usage->worker)) {
        usage->directories = directories;
        zkl_job_timer_begin(&usage->timer, ZKL_TIMED_SIZES, now_ms);
        zkl_worker_ask(&usage->worker, measure, usage);
        if (!usage->known.was_slow) zkl_worker_wait(&usage->worker, ZKL_USAGE_WAIT_MS);
    }
    zkl_usage_settle(usage, now_ms);
    report->data_bytes = usage->known.data_bytes;
    report->log_bytes = usage->known.log_bytes;
    report->snapshot_zxid = usage->known.snapshot_zxid;
    report->snapshot_s = usage->known.snapshot_s;
}
