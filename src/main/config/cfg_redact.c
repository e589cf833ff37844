/* See cfg_redact.h. */
#define _GNU_SOURCE /* memmem */

#include "main/config/cfg_redact.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "main/config/cfg_spelling.h"

#define SEPARATORS " \t,"
#define QUOTES "\"'"
#define DIGITS "0123456789"

enum { MATCH_MAX = 64 }; /* bytes that identify a quotation, which a message may have shortened */

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

bool zkl_cfg_includes_password(const char *value)
{
    return zkl_password_offset(value) > 0;
}

static bool is_keyword(const char *word)
{
    static const char *const keywords[] = {
        "enable",    "enabled",    "disable",   "disabled", "required",    "require",
        "optional",  "default",    "digest",    "observer", "participant", "localhost",
        "seconds",   "minutes",    "snappy",    "random",   "apache",      "console",
        "unlimited", "infinite",   "forever",   "always",   "mandatory",   "needed",
        "wanted",    "prometheus", "zstandard", "deflate",  "follower",    "milliseconds",
        "hourly",    "weekly",     "commands",  "kerberos", "leader",      "standalone",
        "keystore",  "truststore",
    };
    static const char *const versioned[] = { "TLS", "SSL", "SHA", "PKCS" };
    for (size_t i = 0; i < COUNT(versioned); i++) {
        size_t size = strlen(versioned[i]);
        if (strncasecmp(word, versioned[i], size) != 0) continue;
        if (word[size + strspn(word + size, DIGITS "v.-/")] == '\0') return true;
    }
    if (strpbrk(word, DIGITS) != NULL || !zkl_consists_of(word, ";._-")) return false;
    for (size_t i = 0; i < COUNT(keywords); i++) {
        if (zkl_cfg_is_misspelling(word, keywords[i])) return true;
    }
    return false;
}

/* Also with a base or a unit, as in 0x1F and 90min, or in full-width digits. */
static bool is_number(const char *word)
{
    size_t letters = 0;
    for (const char *at = word; *at != '\0'; at++) letters += isalpha((unsigned char)*at) != 0;
    word += strspn(word, "+-");
    if (word[strspn(word, "\xef\xbc\x90\x91\x92\x93\x94\x95\x96\x97\x98\x99")] == '\0') return true;
    return isdigit((unsigned char)word[0]) && zkl_consists_of(word, "._:;") &&
           letters < ZKL_SHORT_WORD_MAX;
}

/* HOST:PORT, and what follows it in a server.N line. */
static bool is_address(const char *word)
{
    const char *scheme_end = strstr(word, "://");
    if (scheme_end != NULL && scheme_end - word <= ZKL_SHORT_WORD_MAX)
        word = scheme_end + strlen("://");
    if (!zkl_consists_of(word, ".:;|[]%_-${}")) return false;
    for (const char *at = word; (at = strchr(at, ':')) != NULL;) {
        size_t digits = strspn(++at, DIGITS);
        if (digits > 0 && strchr(":;|", at[digits]) != NULL) return true;
    }
    return false;
}

static bool is_plain_word(const char *word)
{
    bool is_dotted_name = strchr(word, '.') != strrchr(word, '.') &&
                          islower((unsigned char)word[0]) && zkl_consists_of(word, "._-");
    bool is_file_mode = word[strspn(word, "ugoa=+rwx-")] == '\0';
    return strlen(word) <= ZKL_SHORT_WORD_MAX || is_number(word) || zkl_has_path_form(word) ||
           is_address(word) || is_dotted_name || is_file_mode || is_keyword(word);
}

/* The size of a template's {{ NAME }} at the start of `text`, or 0. */
static size_t placeholder_size(const char *text)
{
    if (strncmp(text, "{{", 2) != 0) return 0;
    size_t size = 2;
    while (isalpha((unsigned char)text[size]) || strspn(text + size, " ._") > 0) size++;
    return strncmp(text + size, "}}", 2) == 0 ? size + 2 : 0;
}

size_t zkl_cfg_plain_size(const char *value)
{
    const char *at = value;
    while (*(at += strspn(at, SEPARATORS QUOTES)) != '\0') {
        char word[1024];
        size_t size = zkl_is_plain_comment(at) ? strlen(at) : placeholder_size(at);
        if (size > 0) {
            at += size;
            continue;
        }
        size = strcspn(at, SEPARATORS QUOTES);
        if (size >= sizeof word) break;
        memcpy(word, at, size);
        word[size] = '\0';
        /* After the name of a password, even a short word or a number is secret. */
        bool is_last_path = at[size] == '\0' && strchr(word, '/') != NULL;
        bool names_secret = zkl_secret_word_end(word) > 0 && !is_last_path;
        if (names_secret || zkl_cfg_includes_password(word) || !is_plain_word(word)) break;
        at += size;
    }
    return (size_t)(at - value);
}

bool zkl_cfg_is_misplaced_password(const char *path)
{
    bool is_rooted = path[strspn(path, ".")] == '/' && zkl_consists_of(path, "/._-");
    return !is_rooted && access(path, F_OK) != 0;
}

/* Hides each occurrence of the `size` bytes of `secret` that follows one of the bytes in `after`;
 * NULL: any byte. */
static bool hide(char *message, const char *secret, size_t size, const char *after)
{
    bool has_hidden = false;
    size_t key_size = size < MATCH_MAX ? size : MATCH_MAX;
    for (char *at = message; (at = memmem(at, strlen(at), secret, key_size)) != NULL; at++) {
        if (after != NULL && (at == message || strchr(after, at[-1]) == NULL)) continue;
        size_t matched = key_size, mark = strlen(ZKL_CFG_HIDDEN);
        while (matched < size && at[matched] == secret[matched]) matched++;
        if (mark > matched) mark = matched;
        memset(at, '*', mark);
        memmove(at + mark, at + matched, strlen(at + matched) + 1);
        has_hidden = true;
    }
    return has_hidden;
}

bool zkl_cfg_redact(char *message, const char *format, const char *value)
{
    const char *rest = value + zkl_cfg_plain_size(value);
    if (*rest == '\0') return false;
    bool has_hidden = hide(message, rest, strlen(rest), strstr(format, rest) != NULL ? "='" : NULL);
    /* A message about a list may quote one item. */
    for (size_t size; (size = strcspn(rest, SEPARATORS)) > 0;) {
        if (hide(message, rest, size, "'")) has_hidden = true;
        rest += size + strspn(rest + size, SEPARATORS);
    }
    return has_hidden;
}
