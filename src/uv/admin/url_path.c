/* See url_path.h. */
#include "uv/admin/url_path.h"

#include "wire/codec.h"

/* Returns the printable character whose escape begins at `at`, or -1. */
static int read_escape(struct zkl_slice path, size_t at)
{
    if (path.base[at] != '%' || path.size - at < 3) return -1;
    int high = zkl_hex_digit(path.base[at + 1]), low = zkl_hex_digit(path.base[at + 2]);
    int byte = high < 0 || low < 0 ? -1 : 16 * high + low;
    return byte >= ' ' && byte <= '~' ? byte : -1;
}

/* Resolves the last segment if it is "." or "..", and returns the new size. */
static size_t resolve_dots(const uint8_t *path, size_t size)
{
    if (size >= 2 && path[size - 2] == '/' && path[size - 1] == '.') return size - 1;
    if (size < 4 || path[size - 3] != '/' || path[size - 2] != '.' || path[size - 1] != '.') {
        return size;
    }
    size -= 3;
    while (size > 0 && path[size - 1] != '/') size--;
    return size;
}

struct zkl_slice zkl_url_path_normalize(struct zkl_slice path, uint8_t *buffer)
{
    size_t size = 0;
    bool in_parameters = false;
    for (size_t at = 0; at < path.size; at++) {
        uint8_t byte = path.base[at];
        in_parameters = byte == ';' || (in_parameters && byte != '/');
        if (in_parameters) continue;
        int decoded = read_escape(path, at);
        if (decoded >= 0) {
            byte = (uint8_t)decoded;
            at += 2;
        }
        size_t resolved = byte == '/' ? resolve_dots(buffer, size) : size;
        if (resolved == size)
            buffer[size++] = byte;
        else
            size = resolved; /* it ends with a slash */
    }
    return (struct zkl_slice) { buffer, resolve_dots(buffer, size) };
}
