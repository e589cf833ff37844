/* What Prometheus reads: the figures of the server (server.h), and those of its process by the names that
 * Prometheus' own clients use, Java's as well. */
#define _DEFAULT_SOURCE /* getpagesize */

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "uv/host.h"

enum { LINES_MAX = 512 };

static double processor_s(void)
{
    struct timespec time = { 0 };
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

/* 0: not known. */
static long long resident_bytes(void)
{
    char resident[20];
    FILE *file = fopen("/proc/self/statm", "re");
    if (file == NULL) return 0;
    bool is_read = fscanf(file, "%*s %19s", resident) == 1;
    fclose(file);
    return is_read ? strtoll(resident, NULL, 10) * getpagesize() : 0;
}

static bool put_process(struct zkl_buffer *page)
{
    char lines[LINES_MAX];
    int size = snprintf(lines, sizeof lines,
                        "# HELP process_cpu_seconds_total Processor time of the server.\n"
                        "# TYPE process_cpu_seconds_total counter\n"
                        "process_cpu_seconds_total %.2f\n"
                        "# HELP process_resident_memory_bytes Memory of the server.\n"
                        "# TYPE process_resident_memory_bytes gauge\n"
                        "process_resident_memory_bytes %lld\n",
                        processor_s(), resident_bytes());
    return zkl_buffer_append(page, lines, (size_t)size);
}

/* Prints the gauges of zkl_text_disk_facts without the server, which the disk's thread owns while it
 * truncates or reloads the data. That job can hang too. */
static bool put_disk(const struct zkl_host *host, int64_t now_ms, struct zkl_buffer *page)
{
    char lines[LINES_MAX];
    struct zkl_disk_health disk;
    zkl_durable_health(host->durable, now_ms, &disk);
    int size = snprintf(
        lines, sizeof lines,
        "# TYPE disk_log_pending_ms gauge\ndisk_log_pending_ms %lld\n"
        "# TYPE disk_background_pending_ms gauge\ndisk_background_pending_ms %lld\n",
        (long long)disk.log_pending_ms, (long long)disk.background_pending_ms);
    return zkl_buffer_append(page, lines, (size_t)size);
}

void zkl_host_say_metrics(struct zkl_host *host, struct zkl_response *response)
{
    struct zkl_clock clock = zkl_host_clock();
    int status = ZKL_OK;
    response->type = "text/plain; version=0.0.4; charset=utf-8";
    if (zkl_host_has_server(host)) {
        zkl_host_report(host, clock.now_ms);
        status = zkl_server_metrics(host->server, clock, response->body);
    } else if (host->durable != NULL && !put_disk(host, clock.now_ms, response->body)) {
        status = ZKL_E_NOMEM;
    }
    if (status == ZKL_OK && (host->options->admin.hides_process || put_process(response->body)))
        return;
    zkl_buffer_clear(response->body);
    response->status = 503;
}
