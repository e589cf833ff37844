/* See saved_text.h. */
#include "base/saved_text.h"

#include <string.h>

#define PROBLEM(name)                                                                              \
    "the text is " name "; save it as UTF-8, or convert it with `iconv -f " name " -t UTF-8`"
#define BEGINS_WITH(text, mark)                                                                    \
    ((text).size >= sizeof(mark) - 1 && memcmp((text).base, mark, sizeof(mark) - 1) == 0)

enum { LINE_USUAL_MAX = 4096 }; /* without an LF in so many bytes, a CR ends the line */

const char *zkl_saved_text_begin(struct zkl_slice *text)
{
    if (BEGINS_WITH(*text, "\xff\xfe\0\0") || BEGINS_WITH(*text, "\0\0\xfe\xff")) {
        return PROBLEM("UTF-32");
    }
    if (BEGINS_WITH(*text, "\xff\xfe") || BEGINS_WITH(*text, "\xfe\xff")) return PROBLEM("UTF-16");
    if (text->size >= 2 && (text->base[0] == 0 || text->base[1] == 0)) {
        return "not UTF-8 text: it has a NUL byte, as UTF-16 does; save it as UTF-8";
    }
    if (!BEGINS_WITH(*text, "\xef\xbb\xbf")) return NULL;
    text->base += 3;
    text->size -= 3;
    return NULL;
}

struct zkl_slice zkl_saved_text_line(struct zkl_slice *text)
{
    if (text->size == 0) return *text;
    size_t near = text->size < LINE_USUAL_MAX ? text->size : LINE_USUAL_MAX;
    const uint8_t *end = memchr(text->base, '\n', near);
    if (end == NULL) end = memchr(text->base, '\r', near - 1); /* not one that an LF may follow */
    if (end == NULL) end = memchr(text->base, '\n', text->size);
    struct zkl_slice line = { text->base, end != NULL ? (size_t)(end - text->base) : text->size };
    size_t taken = line.size + (end != NULL);
    text->base += taken;
    text->size -= taken;
    if (line.size > 0 && line.base[line.size - 1] == '\r') line.size--;
    return line;
}

struct zkl_slice zkl_saved_text_trim(struct zkl_slice line)
{
    while (line.size > 0 && memchr(" \t\r\n", line.base[line.size - 1], 4) != NULL) line.size--;
    return line;
}
