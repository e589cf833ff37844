/* See line_output.h. */
#define _POSIX_C_SOURCE 200809L

#include "uv/peers/line_output.h"

#include "uv/host.h"
#include "uv/peers/line_login.h"

static struct zkl_slice plain_output(struct zkl_line *line)
{
    return line->channel != NULL ? zkl_channel_output(line->channel)
                                 : zkl_member_login_output(line->login);
}

static void sent_plain(struct zkl_line *line, size_t size)
{
    if (line->channel != NULL) {
        zkl_channel_sent(line->channel, size, zkl_host_clock());
    } else {
        zkl_member_login_sent(line->login, size);
    }
}

static void on_written(uv_write_t *request, int status)
{
    struct zkl_line *line = request->handle->data;
    size_t size = line->write_size;
    line->write_size = 0;
    if (line->secure != NULL) zkl_secure_drop(line->secure);
    if (!zkl_line_is_open(line)) return;
    if (status != 0) {
        zkl_line_end_early(line, "hangs up when TLS begins");
        return;
    }
    /* A channel knows nothing of records, but is looked at again. */
    if (zkl_line_carries_plain(line)) sent_plain(line, line->secure == NULL ? size : 0);
    if (line->channel == NULL) zkl_line_advance(line);
    line->all->options.wake(line->all->options.user);
}

static void write_later(struct zkl_line *line, struct zkl_slice output)
{
    const uint8_t *kept = line->secure != NULL ? zkl_secure_keep(line->secure, output)
                                               : output.base;
    uv_buf_t bytes = uv_buf_init((char *)(uintptr_t)kept, (unsigned)output.size);
    line->write_size = output.size;
    if (kept != NULL &&
        uv_write(&line->write, (uv_stream_t *)&line->socket, &bytes, 1, on_written) == 0)
        return;
    line->write_size = 0;
    zkl_line_end_early(line, "cannot be written to");
}

/* With TLS records, made of what the channel has as there is room. */
static struct zkl_slice next_output(struct zkl_line *line)
{
    if (line->secure == NULL) return plain_output(line);
    struct zkl_slice records = zkl_secure_output(line->secure);
    bool takes = zkl_line_carries_plain(line) && zkl_secure_state(line->secure) == ZKL_TLS_OPEN;
    if (records.size > 0 || !takes) return records;
    struct zkl_slice plain = plain_output(line);
    size_t taken;
    while (plain.size > 0 && (taken = zkl_secure_write(line->secure, plain)) > 0) {
        sent_plain(line, taken);
        plain = plain_output(line);
    }
    return zkl_secure_output(line->secure);
}

/* Returns 0 if all is written, or else libuv's error, with what is left in `output`. */
static int try_write(struct zkl_line *line, struct zkl_slice *output)
{
    while ((*output = next_output(line)).size > 0) {
        uv_buf_t bytes = uv_buf_init((char *)(uintptr_t)output->base, (unsigned)output->size);
        int sent = uv_try_write((uv_stream_t *)&line->socket, &bytes, 1);
        if (sent < 0) return sent;
        if (line->secure != NULL) {
            zkl_secure_sent(line->secure, (size_t)sent);
        } else {
            sent_plain(line, (size_t)sent);
        }
    }
    return 0;
}

void zkl_line_write(struct zkl_line *line)
{
    struct zkl_slice output;
    if (!zkl_line_is_open(line) || line->write_size > 0) return;
    int status = try_write(line, &output);
    if (status == UV_EAGAIN) {
        write_later(line, output);
    } else if (status != 0) {
        zkl_line_end_early(line, "cannot be written to");
    }
}

void zkl_line_write_now(struct zkl_line *line)
{
    struct zkl_slice output;
    if (zkl_line_is_open(line) && line->write_size == 0) try_write(line, &output);
}

void zkl_line_advance(struct zkl_line *line)
{
    zkl_line_write(line);
    if (zkl_line_is_open(line) && line->login != NULL) zkl_line_login_continue(line);
}

void zkl_line_carry_out(struct zkl_line *line)
{
    zkl_line_set_reading(line, zkl_channel_reads(line->channel));
    zkl_line_write(line);
}
