/* TLS on an HTTP connection of web.c. Handshakes run on the loop's thread. */
#ifndef ZKLUA_UV_WEB_TLS_H
#define ZKLUA_UV_WEB_TLS_H

#include <uv.h>

#include "base/buffer.h"
#include "http/http.h"
#include "zklua/tls.h"

/* Reloads the files if they have changed, and logs a failure. A reload blocks the event loop, so retry
 * only files that the TLS thread has loaded. */
void zkl_web_tls_refresh(struct zkl_tls_context *context, bool may_retry);
/* Decrypts `records` into `http`, and sends what the handshake answers. `*refused` gets the status
 * of zkl_http_feed. Returns false if the connection must be closed. */
bool zkl_web_tls_receive(struct zkl_tls *tls, uv_stream_t *stream, struct zkl_slice records,
                         struct zkl_http *http, int *refused);
/* Appends the records for `plain` to `records`. Returns false on failure. */
bool zkl_web_tls_encrypt(struct zkl_tls *tls, struct zkl_slice plain, struct zkl_buffer *records);
/* Appends the alert that ends the connection. Returns false on failure. */
bool zkl_web_tls_end(struct zkl_tls *tls, struct zkl_buffer *records);

#endif
