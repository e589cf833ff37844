#include "main/config/rewrite/escape.h"

#include <stdint.h>
#include <stdio.h>

#include "base/utf8.h"

bool zkl_properties_escape(const char *value, char *escaped, size_t capacity)
{
    struct zkl_slice text = zkl_text(value);
    for (size_t at = 0, taken; at < text.size; at += taken) {
        int32_t decoded = zkl_utf8_decode(text.base + at, text.size - at, &taken);
        if (decoded < 0) return false;
        uint32_t c = (uint32_t)decoded;
        int size;
        if (c == '\\')
            size = snprintf(escaped, capacity, "\\\\");
        else if (c >= ' ' && c <= '~')
            size = snprintf(escaped, capacity, "%c", (int)c);
        else if (c < 0x10000)
            size = snprintf(escaped, capacity, "\\u%04x", c);
        else
            size = snprintf(escaped, capacity, "\\u%04x\\u%04x", 0xd7c0 + (c >> 10),
                            0xdc00 + (c & 0x3ff));
        if (size < 0 || (size_t)size >= capacity) return false;
        escaped += size;
        capacity -= (size_t)size;
    }
    return true;
}
