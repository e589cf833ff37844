/* See invisible.h. */
#include "host/invisible.h"

#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

/* The first row that has a character names it. */
static const struct {
    uint32_t first, last;
    const char *name;
} names[] = {
    { '\t', '\t', "a tab" },
    { '\n', '\n', "a line feed" },
    { '\r', '\r', "a carriage return" },
    { ' ', ' ', "a space" },
    { 0, 0x1f, "a control character" },
    { 0x7f, 0x9f, "a control character" },
    { 0xa0, 0xa0, "a no-break space" },
    { 0xad, 0xad, "a soft hyphen" },
    { 0x34f, 0x34f, "a combining grapheme joiner" },
    { 0x61c, 0x61c, "a direction mark" },
    { 0x115f, 0x1160, "a Hangul filler" },
    { 0x1680, 0x1680, "an Ogham space" },
    { 0x180e, 0x180e, "a Mongolian vowel separator" },
    { 0x2000, 0x200a, "a typographic space" },
    { 0x200b, 0x200b, "a zero-width space" },
    { 0x200c, 0x200c, "a zero-width non-joiner" },
    { 0x200d, 0x200d, "a zero-width joiner" },
    { 0x200e, 0x200f, "a direction mark" },
    { 0x2028, 0x2028, "a line separator" },
    { 0x2029, 0x2029, "a paragraph separator" },
    { 0x202a, 0x202e, "a direction mark" },
    { 0x202f, 0x202f, "a narrow no-break space" },
    { 0x205f, 0x205f, "a typographic space" },
    { 0x2060, 0x2060, "a word joiner" },
    { 0x2066, 0x2069, "a direction mark" },
    { 0x2061, 0x206f, "a format character" },
    { 0x2800, 0x2800, "a blank Braille pattern" },
    { 0x3000, 0x3000, "an ideographic space" },
    { 0x3164, 0x3164, "a Hangul filler" },
    { 0xfe00, 0xfe0f, "a variation selector" },
    { 0xfeff, 0xfeff, "a byte-order mark" },
    { 0xffa0, 0xffa0, "a Hangul filler" },
    { 0xfff9, 0xfffc, "a format character" },
    { 0xe0000, 0xe007f, "a tag character" },
};

static const char *name_of(uint32_t code)
{
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (code >= names[i].first && code <= names[i].last) return names[i].name;
    }
    return NULL;
}

static bool is_edge(uint8_t neighbour, const char *separators)
{
    return strchr(separators, neighbour) != NULL; /* also for 0, which stands for an end */
}

/* Spaces between words are meant, and so are joiners and selectors in non-ASCII writing. */
static bool is_meant(uint32_t code, uint8_t before, uint8_t after, const char *separators)
{
    if (separators == NULL && (code == ' ' || code == '\t' || code == '\n')) return true;
    if (code == ' ') return !is_edge(before, separators) && !is_edge(after, separators);
    if (code == 0x200c || code == 0x200d) return before >= 0x80 && after >= 0x80;
    return code >= 0xfe00 && code <= 0xfe0f && before >= 0x80;
}

bool zkl_invisible_find(struct zkl_slice text, const char *separators,
                        char found[ZKL_INVISIBLE_SIZE])
{
    for (size_t at = 0, end; at < text.size; at = end) {
        size_t size;
        int32_t decoded = zkl_utf8_decode(text.base + at, text.size - at, &size);
        /* A byte that is not UTF-8 is taken as ISO 8859-1. */
        uint32_t code = decoded < 0 ? text.base[at] : (uint32_t)decoded;
        end = at + (decoded < 0 ? 1 : size);
        const char *name = code > ' ' && code < 0x7f ? NULL : name_of(code);
        uint8_t before = at > 0 ? text.base[at - 1] : 0;
        uint8_t after = end < text.size ? text.base[end] : 0;
        if (name == NULL || is_meant(code, before, after, separators)) continue;
        const char *where = at == 0 ? "starts with" : "contains";
        snprintf(found, ZKL_INVISIBLE_SIZE, "%s %s (U+%04X)",
                 end == text.size ? "ends with" : where, name, (unsigned)code);
        return true;
    }
    return false;
}
