/* Bytes that are to be text: see utf8.h. */
#include "server/access/utf8.h"

#include "base/utf8.h"
#include "wire/writer.h"

void zkl_utf8_repair(struct zkl_writer *writer, struct zkl_slice bytes)
{
    static const uint8_t REPLACEMENT[] = { 0xef, 0xbf, 0xbd };
    for (size_t at = 0, size; at < bytes.size; at += size) {
        if (zkl_utf8_decode(bytes.base + at, bytes.size - at, &size) >= 0) {
            zkl_write_raw(writer, bytes.base + at, size);
        } else {
            zkl_write_raw(writer, REPLACEMENT, sizeof REPLACEMENT);
        }
    }
}
