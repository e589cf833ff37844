/* See saved_files.h. */
#include "tls/saved_files.h"

#include <stdio.h>
#include <string.h>

#include "base/saved_text.h"

static struct zkl_slice tidy(struct zkl_slice line)
{
    zkl_saved_text_begin(&line);
    return zkl_saved_text_trim(line);
}

static bool is_header(struct zkl_slice line)
{
    return line.size > 0 && memchr(line.base, ':', line.size) != NULL;
}

const char *zkl_pem_tidy(uint8_t *bytes, size_t *size)
{
    struct zkl_slice rest = { bytes, *size };
    const uint8_t *end = bytes + *size;
    const char *problem = zkl_saved_text_begin(&rest);
    if (problem != NULL) return problem;
    uint8_t *to = bytes;
    bool follows_header = false, follows_blank = false;
    while (rest.size > 0) {
        /* Each line may have a mark: a bundle is made with cat. */
        struct zkl_slice line = tidy(zkl_saved_text_line(&rest));
        if (line.size == 0) {
            follows_blank = true;
            continue;
        }
        /* One blank line must stay: it ends the headers of an encrypted key. */
        if (follows_header && follows_blank && !is_header(line)) *to++ = '\n';
        follows_header = is_header(line);
        follows_blank = false;
        memmove(to, line.base, line.size);
        to += line.size;
        if (to < end) *to++ = '\n';
    }
    memset(to, 0, (size_t)(end - to)); /* the rest may be part of a key */
    *size = (size_t)(to - bytes);
    return NULL;
}

const char *zkl_password_copy(struct zkl_slice text, char *password, size_t size)
{
    struct zkl_slice rest = text, chosen = zkl_saved_text_line(&text);
    const char *problem = zkl_saved_text_begin(&rest);
    if (problem != NULL) return problem;
    for (bool is_first = true; rest.size > 0; is_first = false) {
        struct zkl_slice line = zkl_saved_text_line(&rest);
        if (zkl_saved_text_trim(line).size == 0) continue;
        if (!is_first) chosen = line;
        break;
    }
    snprintf(password, size, "%.*s", (int)chosen.size, (const char *)chosen.base);
    return NULL;
}

struct zkl_slice zkl_password_tidy(const char *password)
{
    return tidy(zkl_text(password));
}
