/* See utf8.h. */
#include "base/utf8.h"

int32_t zkl_utf8_decode(const uint8_t *at, size_t left, size_t *size)
{
    uint8_t first = at[0];
    *size = 1;
    if (first < 0x80) return first;
    if (first < 0xc2 || first > 0xf4) return ZKL_UTF8_MALFORMED;
    size_t wanted = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    /* The range of the second byte excludes overlong forms, and codes above U+10FFFF. */
    uint8_t least = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    uint8_t most = first == 0xf4 ? 0x8f : 0xbf;
    int32_t code = first & (0x7f >> wanted);
    for (size_t i = 1; i < wanted; i++, least = 0x80, most = 0xbf) {
        if (i == left || at[i] < least || at[i] > most) return ZKL_UTF8_MALFORMED;
        code = code << 6 | (at[i] & 0x3f);
        *size = i + 1;
    }
    return code >= 0xd800 && code <= 0xdfff ? ZKL_UTF8_SURROGATE : code;
}

char *zkl_utf8_encode(char *to, uint32_t code)
{
    static const uint8_t leads[] = { 0, 0xc0, 0xe0, 0xf0 };
    int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    *to++ = (char)(leads[more] | code >> 6 * more);
    while (more-- > 0) *to++ = (char)(0x80 | (code >> 6 * more & 0x3f));
    return to;
}

bool zkl_utf8_is_valid(struct zkl_slice bytes)
{
    for (size_t at = 0, size; at < bytes.size; at += size) {
        if (zkl_utf8_decode(bytes.base + at, bytes.size - at, &size) < 0) return false;
    }
    return true;
}
