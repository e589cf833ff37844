/* See snapshot_command.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/admin/snapshot_command.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/access/addresses.h"
#include "uv/common/log.h"
#include "uv/disk/durable.h"
#include "uv/host.h"

enum { ERROR_SIZE = 320 };

enum streaming { STREAMING_ON, STREAMING_OFF, STREAMING_INVALID };

void zkl_command_result(struct zkl_response *response, int status, struct zkl_slice command,
                        const char *error)
{
    char json[ERROR_SIZE + 64];
    const char *quote = error != NULL ? "\"" : "";
    int size = snprintf(json, sizeof json,
                        "{\n  \"command\" : \"%.*s\",\n  \"error\" : %s%s%s\n}\n",
                        (int)command.size, (const char *)command.base, quote,
                        error != NULL ? error : "null", quote);
    response->type = "application/json";
    response->status = zkl_buffer_append(response->body, json, (size_t)size) ? status : 503;
}

/* Returns true: the response is complete. */
__attribute__((format(printf, 3, 4))) static bool refuse(struct zkl_response *response, int status,
                                                         const char *format, ...)
{
    char error[ERROR_SIZE];
    va_list values;
    va_start(values, format);
    vsnprintf(error, sizeof error, format, values);
    va_end(values);
    zkl_command_result(response, status, zkl_text("snapshot"), error);
    return true;
}

static bool is_word(struct zkl_slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.base, word, text.size) == 0;
}

/* Apache ZooKeeper takes "yes" or "1" for false, and the client would save the JSON as its backup. */
static enum streaming read_streaming(struct zkl_slice query)
{
    static const char KEY[] = "streaming=";
    const size_t key_size = sizeof KEY - 1;
    for (size_t at = 0; at < query.size;) {
        const uint8_t *start = query.base + at, *end = memchr(start, '&', query.size - at);
        size_t size = end != NULL ? (size_t)(end - start) : query.size - at;
        at += size + 1;
        if (size < key_size || memcmp(start, KEY, key_size) != 0) continue;
        const struct zkl_slice value = { start + key_size, size - key_size };
        if (is_word(value, "true")) return STREAMING_ON;
        return is_word(value, "false") ? STREAMING_OFF : STREAMING_INVALID;
    }
    return STREAMING_ON;
}

static bool is_serving(const struct zkl_host *host)
{
    return !host->stopping && zkl_host_has_server(host) && zkl_server_is_ready(host->server);
}

static bool refuse_not_serving(struct zkl_response *response)
{
    return refuse(response, 503,
                  "this server is not serving requests, or is read-only: ask another member, or "
                  "wait until /ready has status 200");
}

/* Returns false if the request was accepted. */
static bool begin(struct zkl_host *host, const struct zkl_question *question,
                  struct zkl_response *response)
{
    const struct zkl_admin_options *admin = &host->options->admin;
    const struct zkl_clock clock = zkl_host_clock();
    if (!admin->serves_snapshots || host->durable == NULL) {
        return refuse(response, 503,
                      "the command is disabled: set admin.snapshot.enabled=true in zoo.cfg, and "
                      "restart the server");
    }
    if (!is_serving(host)) return refuse_not_serving(response);
    const struct zkl_http_refusal *refusal = zkl_http_authorize(host->server, ZKL_HTTP_SNAPSHOT,
                                                                &question->credentials, clock);
    if (refusal != NULL) return refuse(response, refusal->status, "%s", refusal->why);
    enum streaming streaming = read_streaming(question->query);
    if (streaming == STREAMING_INVALID) {
        return refuse(response, 400, "the parameter streaming must be true or false");
    }
    if (clock.now_ms < host->next_backup_ms) {
        return refuse(response, 429,
                      "admin.rateLimiterIntervalInMS allows one snapshot every %lld ms: try again "
                      "in %lld ms",
                      (long long)admin->snapshot_interval_ms,
                      (long long)(host->next_backup_ms - clock.now_ms));
    }
    if (question->download_count >= ZKL_DOWNLOADS_MAX) {
        return refuse(response, 429, "%d snapshots are being downloaded: try again later",
                      ZKL_DOWNLOADS_MAX);
    }
    if (!zkl_backup_request(zkl_durable_backup(host->durable), streaming == STREAMING_OFF)) {
        return refuse(response, 429,
                      "a snapshot is being written for another request: try again later");
    }
    host->next_backup_ms = clock.now_ms + admin->snapshot_interval_ms;
    response->is_accepted = true;
    return false;
}

static void log_request(const struct zkl_backup_file *file, const struct zkl_peer *peer,
                        bool streams)
{
    char address[ZKL_ADDRESS_TEXT_MAX];
    size_t size = zkl_address_format(peer->address, peer->address_size, address);
    zkl_log(ZKL_LOG_INFO, "HTTP command snapshot from %.*s: %s %s, %lld bytes", (int)size, address,
            streams ? "sending" : "wrote", file->name, (long long)file->size);
}

static bool send_file(struct zkl_host *host, const struct zkl_backup_file *file,
                      const struct zkl_question *question, struct zkl_response *response)
{
    bool streams = read_streaming(question->query) == STREAMING_ON;
    struct zkl_download *download = zkl_download_new(&host->loop, file->file, file->size,
                                                     file->name);
    if (download == NULL) return refuse(response, 503, "out of memory: try again later");
    log_request(file, &question->credentials.peer, streams);
    int used = snprintf(response->headers, sizeof response->headers,
                        "last_zxid: 0x%llx\r\nsnapshot_size: %lld\r\n",
                        (unsigned long long)file->zxid, (long long)file->size);
    if (!streams) {
        zkl_download_free(download);
        zkl_command_result(response, 200, zkl_text("snapshot"), NULL);
        return true;
    }
    snprintf(response->headers + used, sizeof response->headers - (size_t)used,
             "Content-Disposition: attachment; filename=\"%s\"\r\n", file->name);
    response->type = "application/octet-stream";
    response->download = download;
    return true;
}

bool zkl_command_snapshot(struct zkl_host *host, const struct zkl_question *question,
                          struct zkl_response *response)
{
    if (!response->is_accepted) return begin(host, question, response);
    struct zkl_backup *backup = zkl_durable_backup(host->durable);
    if (backup->state != ZKL_BACKUP_DONE && is_serving(host)) return false;
    const struct zkl_backup ended = zkl_backup_take(backup);
    if (ended.state != ZKL_BACKUP_DONE) return refuse_not_serving(response);
    if (ended.status == 0) return send_file(host, &ended.file, question, response);
    return refuse(response, 500, "cannot write the snapshot: %s; see the server's log",
                  strerror(-ended.status));
}

static bool begins_with(struct zkl_slice text, const char *word)
{
    return text.size >= strlen(word) &&
           is_word((struct zkl_slice) { text.base, strlen(word) }, word);
}

bool zkl_command_reject_misspelled(struct zkl_slice name, struct zkl_response *response)
{
    for (size_t at = 0; at < name.size; at++) {
        struct zkl_slice word = { name.base + at, 0 };
        for (; at < name.size && (isalpha(name.base[at]) || name.base[at] == '_'); at++)
            word.size++;
        bool is_restore = begins_with(word, "restor") || is_word(word, "rest");
        if (!is_restore && !begins_with(word, "snap")) continue;
        zkl_command_result(
            response, 404, zkl_text(is_restore ? "restore" : "snapshot"),
            "unknown command: write the names snapshot and restore in lowercase, without "
            "further characters or slashes");
        return true;
    }
    return false;
}

void zkl_warn_of_open_snapshots(const struct zkl_host *host)
{
    bool awaits_data = host->member != NULL && zkl_server_zxid(host->server) == 0;
    if (!host->options->admin.serves_snapshots || host->web == NULL || awaits_data ||
        !zkl_snapshot_is_open(host->server)) {
        return;
    }
    zkl_log(ZKL_LOG_WARNING,
            "admin.snapshot.enabled=true, and any client may change the ACL of /, give itself all "
            "permissions and download every node: remove the permission 'a' for world:anyone or "
            "ip:0.0.0.0/0 from that ACL");
}
