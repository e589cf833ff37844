#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/admin/web_tls.h"

#include <stdlib.h>

#include "uv/common/log.h"

void zkl_web_tls_refresh(struct zkl_tls_context *context, bool may_retry)
{
    char message[ZKL_TLS_MESSAGE_SIZE];
    if (!zkl_tls_context_refresh(context, may_retry, message)) {
        zkl_log(ZKL_LOG_WARNING, "HTTPS: cannot load the new files, still using the old ones: %s",
                message);
    }
}

static void on_sent(uv_write_t *request, int status)
{
    (void)status; /* the next read or write fails too */
    free(request);
}

/* Fails if the peer does not read, so that the queue cannot grow. */
static bool send_output(struct zkl_tls *tls, uv_stream_t *stream)
{
    struct zkl_slice output = zkl_tls_output(tls);
    if (output.size == 0) return true;
    if (uv_stream_get_write_queue_size(stream) > 0) return false;
    uv_write_t *request = malloc(sizeof *request + output.size);
    if (request == NULL) return false;
    const uv_buf_t copy = uv_buf_init(memcpy(request + 1, output.base, output.size),
                                      (unsigned)output.size);
    zkl_tls_sent(tls, output.size);
    if (uv_write(request, stream, &copy, 1, on_sent) == 0) return true;
    free(request);
    return false;
}

bool zkl_web_tls_receive(struct zkl_tls *tls, uv_stream_t *stream, struct zkl_slice records,
                         struct zkl_http *http, int *refused)
{
    uint8_t plain[4096];
    size_t size;
    zkl_tls_feed(tls, records);
    while ((size = zkl_tls_read(tls, plain, sizeof plain)) > 0) {
        *refused = zkl_http_feed(http, plain, size);
    }
    return send_output(tls, stream) && zkl_tls_state(tls) != ZKL_TLS_FAILED;
}

static bool move_output(struct zkl_tls *tls, struct zkl_buffer *records)
{
    struct zkl_slice output = zkl_tls_output(tls);
    if (output.size == 0 || !zkl_buffer_append(records, output.base, output.size)) return false;
    zkl_tls_sent(tls, output.size);
    return true;
}

bool zkl_web_tls_encrypt(struct zkl_tls *tls, struct zkl_slice plain, struct zkl_buffer *records)
{
    while (plain.size > 0) {
        size_t taken = zkl_tls_write(tls, plain);
        if (!move_output(tls, records)) return false;
        plain = (struct zkl_slice) { plain.base + taken, plain.size - taken };
    }
    return true;
}

bool zkl_web_tls_end(struct zkl_tls *tls, struct zkl_buffer *records)
{
    zkl_tls_end(tls);
    return zkl_tls_output(tls).size == 0 || move_output(tls, records);
}
