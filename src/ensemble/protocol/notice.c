/* See notice.h. */
#include "ensemble/protocol/notice.h"

#include "ensemble/membership/config.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum {
    PROTOCOL = -65536,         /* one address */
    PROTOCOL_SEVERAL = -65535, /* several, with '|' in between: the first is taken */
    HELLO_HEAD_SIZE = 20,
    NOTICE_SIZE = 44, /* with the length of the list behind it */
    NOTICE_VERSION = 2
};

/* --- hello ----------------------------------------------------------------------------------- */

void zkl_hello_write(struct zkl_writer *writer, int64_t id, struct zkl_slice host, uint16_t port)
{
    struct zkl_writer address = { NULL, 0, 0 };
    zkl_address_write(&address, host, port);
    zkl_write_i64(writer, PROTOCOL);
    zkl_write_i64(writer, id);
    zkl_write_i32(writer, (int32_t)address.size);
    zkl_address_write(writer, host, port);
}

static bool is_name(struct zkl_slice host)
{
    for (size_t i = 0; i < host.size; i++) {
        if (host.base[i] <= ' ' || host.base[i] > '~') return false;
    }
    return true;
}

/* HOST:PORT or [HOST]:PORT; what is neither is no address. */
static void read_address(struct zkl_slice text, struct zkl_hello *hello)
{
    const uint8_t *several = text.size > 0 ? memchr(text.base, '|', text.size) : NULL;
    size_t size = several != NULL ? (size_t)(several - text.base) : text.size, colon = size;
    int64_t port;
    while (colon > 0 && text.base[colon - 1] != ':') colon--;
    if (colon < 2) return;
    struct zkl_slice host = { text.base, colon - 1 };
    struct zkl_slice digits = { text.base + colon, size - colon };
    if (host.size > 2 && host.base[0] == '[' && host.base[host.size - 1] == ']') {
        host.base++;
        host.size -= 2;
    }
    if (!zkl_parse_decimal(digits, &port) || port < 1 || port > UINT16_MAX) return;
    if (zkl_host_is_wildcard(host) || !is_name(host)) return;
    hello->host = host;
    hello->port = (uint16_t)port;
}

int zkl_hello_read(const uint8_t *bytes, size_t size, struct zkl_hello *hello, size_t *hello_size)
{
    *hello_size = 0;
    *hello = (struct zkl_hello) { .id = ZKL_NO_SERVER };
    if (size < sizeof(int64_t)) return ZKL_OK;
    int64_t protocol = zkl_load_i64(bytes);
    if (protocol != PROTOCOL && protocol != PROTOCOL_SEVERAL) return ZKL_E_CORRUPT;
    if (size < HELLO_HEAD_SIZE) return ZKL_OK;
    int32_t address_size = zkl_load_i32(bytes + HELLO_HEAD_SIZE - 4);
    hello->id = zkl_load_i64(bytes + 8);
    if (hello->id < 0 || address_size < 1 || address_size > ZKL_HELLO_ADDRESS_MAX) {
        return ZKL_E_CORRUPT;
    }
    if (size - HELLO_HEAD_SIZE < (size_t)address_size) return ZKL_OK;
    read_address((struct zkl_slice) { bytes + HELLO_HEAD_SIZE, (size_t)address_size }, hello);
    *hello_size = HELLO_HEAD_SIZE + (size_t)address_size;
    return ZKL_OK;
}

/* --- notifications --------------------------------------------------------------------------- */

void zkl_notice_write_extended(struct zkl_writer *writer, const struct zkl_notice *notice,
                               struct zkl_slice config, struct zkl_slice extension)
{
    zkl_write_i32(writer, (int32_t)(NOTICE_SIZE + config.size + extension.size));
    zkl_write_i32(writer, (int32_t)notice->state);
    zkl_write_i64(writer, notice->vote.leader);
    zkl_write_i64(writer, notice->vote.zxid);
    zkl_write_i64(writer, notice->round);
    zkl_write_i64(writer, notice->vote.epoch);
    zkl_write_i32(writer, NOTICE_VERSION);
    zkl_write_slice(writer, config);
    if (extension.size > 0) zkl_write_raw(writer, extension.base, extension.size);
}

struct zkl_slice zkl_notice_extension(struct zkl_slice notice, struct zkl_slice config)
{
    size_t before = 4 + NOTICE_SIZE + config.size;
    return (struct zkl_slice) { notice.base + before, notice.size - before };
}

/* Servers before 3.5 send shorter ones, without a list. Nobody has those any more beside a 3.8. */
int zkl_notice_read(const uint8_t *bytes, size_t size, struct zkl_notice *notice,
                    struct zkl_slice *config, size_t *notice_size)
{
    int64_t body_size;
    *notice_size = 0;
    int status = zkl_frame_peek(bytes, size, ZKL_NOTICE_SIZE_MAX, &body_size);
    if (status != ZKL_OK || body_size < 0) return status;
    struct zkl_reader reader = { bytes + 4, bytes + 4 + body_size, false };
    int32_t state = zkl_read_i32(&reader);
    notice->state = (enum zkl_voter_state)state;
    notice->vote.leader = zkl_read_i64(&reader);
    notice->vote.zxid = zkl_read_i64(&reader);
    notice->round = zkl_read_i64(&reader);
    notice->vote.epoch = zkl_read_i64(&reader);
    zkl_read_i32(&reader); /* a version: what follows is the same in all */
    *config = zkl_read_slice(&reader);
    if (reader.failed || state < ZKL_VOTER_LOOKING || state > ZKL_VOTER_OBSERVING) {
        return ZKL_E_CORRUPT;
    }
    *notice_size = 4 + (size_t)body_size;
    return ZKL_OK;
}

/* --- health ---------------------------------------------------------------------------------- */

enum { HEALTH_TAG = 0x7a6b6c68 /* "zklh" */, ASKS = 1, LACKS_LEADER = 2, HAS_MISMATCH = 4 };

void zkl_health_write(struct zkl_writer *writer, const struct zkl_health *health)
{
    zkl_write_i32(writer, HEALTH_TAG);
    zkl_write_i32(writer, (health->asks ? ASKS : 0) | (health->lacks_leader ? LACKS_LEADER : 0) |
                              (health->has_mismatch ? HAS_MISMATCH : 0));
    zkl_write_i32(writer, health->grace_ms);
    zkl_write_i32(writer, health->epoch);
}

bool zkl_health_read(struct zkl_slice extension, struct zkl_health *health)
{
    *health = (struct zkl_health) { .asks = false };
    for (size_t at = 0; extension.size - at >= ZKL_HEALTH_SIZE; at += ZKL_HEALTH_SIZE) {
        const uint8_t *block = extension.base + at;
        if (zkl_load_i32(block) != HEALTH_TAG) continue;
        int32_t flags = zkl_load_i32(block + 4);
        *health = (struct zkl_health) {
            .asks = (flags & ASKS) != 0,
            .lacks_leader = (flags & LACKS_LEADER) != 0,
            .has_mismatch = (flags & HAS_MISMATCH) != 0,
            .grace_ms = zkl_load_i32(block + 8),
            .epoch = zkl_load_i32(block + 12),
        };
        return true;
    }
    return false;
}
