/* See saved_text.h. */
#include "base/saved_text.h"

#include <string.h>

#define PROBLEM(name)                                                                              \
    "the text is " name "; save it as UTF-8, or convert it with `iconv -f " name " -t UTF-8`"
#define BEGINS_WITH(text, mark)                                                                    \
    ((text).size >= sizeof(mark) - 1 && memcmp((text).base, mark, sizeof(mark) - 1) == 0)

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
    struct zkl_slice line = { text->base, 0 };
    while (line.size < text->size && line.base[line.size] != '\n' && line.base[line.size] != '\r')
        line.size++;
    size_t taken = line.size;
    if (taken < text->size && line.base[taken] == '\r') taken++;
    if (taken < text->size && line.base[taken] == '\n') taken++;
    text->base += taken;
    text->size -= taken;
    return line;
}

struct zkl_slice zkl_saved_text_trim(struct zkl_slice line)
{
    while (line.size > 0 && memchr(" \t\r\n", line.base[line.size - 1], 4) != NULL) line.size--;
    return line;
}
