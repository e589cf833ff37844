/* Which paths a server takes. The rules are those of its full check in create,
 * applied before anything is sent, because a refusal from afar costs a round trip
 * and the reads do not check at all: a bad path there is just "no node". */
#include <string.h>

#include "base/utf8.h"
#include "wire/codec.h"

/* What is wrong with a character other than printable ASCII, or NULL. *size gets its bytes. */
static const char *check_character(const uint8_t *at, size_t left, size_t *size)
{
    int32_t point = zkl_utf8_decode(at, left, size);
    if (point == ZKL_UTF8_MALFORMED) return "must be UTF-8";
    if (point == ZKL_UTF8_SURROGATE) return "must not contain surrogates (U+D800 to U+DFFF)";
    if (point == 0) return "must not contain the character U+0000";
    if (point <= 0x9f) return "must not contain control characters";
    if (point < 0xd800) return NULL;
    if (point > 0xffff) return "must not contain characters above U+FFFF";
    if (point <= 0xf8ff) return "must not contain private use characters (U+E000 to U+F8FF)";
    if (point >= 0xfff0) return "must not contain the characters U+FFF0 to U+FFFF";
    return NULL;
}

/* What is wrong with one component, or NULL. `completed`: the server appends its
 * number, so that "", "." and ".." become something else. */
static const char *check_component(const uint8_t *name, size_t size, bool completed)
{
    if (completed) return NULL;
    if (size == 0) return "must not contain an empty component ('//')";
    if (size == 1 && name[0] == '.') return "must not contain the component '.'";
    if (size == 2 && name[0] == '.' && name[1] == '.') {
        return "must not contain the component '..'";
    }
    return NULL;
}

/* Whether all eight bytes are printable ASCII other than '/'. */
static bool are_plain(const uint8_t *bytes)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t word;
    memcpy(&word, bytes, sizeof word);
    /* A byte's top bit is set if it is above 0x7e, below 0x20 or '/'. Only such bytes carry. */
    uint64_t marks = word | (word + ones) | (word - ones * 0x20) | ((word ^ ones * '/') - ones);
    return (marks & ones * 0x80) == 0;
}

bool zkl_is_name(struct zkl_slice name)
{
    size_t at = 0, size;
    while (at + 8 < name.size && are_plain(name.base + at)) at += 8;
    if (name.size >= 8 && at + 8 >= name.size && are_plain(name.base + name.size - 8)) return true;
    for (; at < name.size; at += size) {
        if (name.base[at] == '/') return false;
        size = 1;
        if (name.base[at] >= 0x20 && name.base[at] < 0x7f) continue;
        if (check_character(name.base + at, name.size - at, &size) != NULL) return false;
    }
    return check_component(name.base, name.size, false) == NULL;
}

const char *zkl_path_check(struct zkl_slice path, bool sequential)
{
    if (path.base == NULL || path.size == 0) return "must not be empty";
    if (path.base[0] != '/') return "must start with '/'";
    if (path.size == 1) return NULL; /* the root, or its next sequential child */
    if (path.base[path.size - 1] == '/' && !sequential) return "must not end with '/'";

    size_t start = 1, at = 1; /* of the component, of the character */
    while (at < path.size) {
        size_t size = 1;
        if (path.size - at >= 8 && are_plain(path.base + at)) {
            size = 8;
        } else if (path.base[at] == '/') {
            const char *wrong = check_component(path.base + start, at - start, false);
            if (wrong != NULL) return wrong;
            start = at + 1;
        } else if (path.base[at] < 0x20 || path.base[at] >= 0x7f) { /* not printable ASCII */
            const char *wrong = check_character(path.base + at, path.size - at, &size);
            if (wrong != NULL) return wrong;
        }
        at += size;
    }
    return check_component(path.base + start, at - start, sequential);
}
