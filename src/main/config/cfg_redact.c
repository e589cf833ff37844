/* See cfg_redact.h. */
#define _GNU_SOURCE /* memmem, strcasestr */

#include "main/config/cfg_redact.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define SEPARATORS " \t,"
#define QUOTES "\"'"
#define DIGITS "0123456789"

enum {
    SHORT_WORD_MAX = 5, /* bytes; also the letters in a number, as in 0x1F or 90min */
    MATCH_MAX = 64      /* bytes that identify a quotation, which a message may have shortened */
};

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

size_t zkl_cfg_secret_word_end(const char *text)
{
    static const char *const words[] = { "password", "passphrase", "passwd",     "pass",
                                         "secret",   "token",      "superDigest" };
    for (const char *at = text; *at != '\0'; at++) {
        for (size_t i = 0; i < COUNT(words); i++) {
            size_t size = strlen(words[i]);
            if (strncasecmp(at, words[i], size) == 0) return (size_t)(at - text) + size;
        }
    }
    return 0;
}

bool zkl_cfg_includes_password(const char *value)
{
    static const char *const ends[] = { "Store.password", ".superDigest", ".superPassword" };
    for (size_t i = 0; i < COUNT(ends); i++) {
        for (const char *at = value; (at = strcasestr(at, ends[i])) != NULL;) {
            at += strlen(ends[i]);
            if (strspn(at, "=: \t") > 0) return true;
        }
    }
    return false;
}

static bool is_keyword(const char *word)
{
    static const char *const keywords[] = {
        "enable",   "enabled", "disable", "disabled", "required",    "require",
        "optional", "default", "digest",  "observer", "participant", "localhost",
        "seconds",  "minutes", "snappy",  "random",   "apache",      "console",
    };
    static const char *const versioned[] = { "TLS", "SSL", "SHA", "PKCS" };
    for (size_t i = 0; i < COUNT(versioned); i++) {
        size_t size = strlen(versioned[i]);
        if (strncasecmp(word, versioned[i], size) != 0) continue;
        if (word[size + strspn(word + size, DIGITS "v.-/")] == '\0') return true;
    }
    for (size_t i = 0; i < COUNT(keywords); i++) {
        if (strcasecmp(word, keywords[i]) == 0) return true;
    }
    return false;
}

static bool consists_of(const char *word, const char *punctuation)
{
    while (isalnum((unsigned char)*word) || (*word != '\0' && strchr(punctuation, *word) != NULL))
        word++;
    return *word == '\0';
}

static bool is_number(const char *word)
{
    size_t letters = 0;
    for (const char *at = word; *at != '\0'; at++) letters += isalpha((unsigned char)*at) != 0;
    word += strspn(word, "+-");
    return isdigit((unsigned char)word[0]) && consists_of(word, "._:") && letters < SHORT_WORD_MAX;
}

/* HOST:PORT, and what follows it in a server.N line. */
static bool is_address(const char *word)
{
    if (!consists_of(word, ".:;|[]%_-")) return false;
    for (const char *at = word; (at = strchr(at, ':')) != NULL;) {
        size_t digits = strspn(++at, DIGITS);
        if (digits > 0 && strchr(":;|", at[digits]) != NULL) return true;
    }
    return false;
}

static bool is_path(const char *word)
{
    return word[strspn(word, ".")] == '/' && consists_of(word, "/._-");
}

static bool is_plain_word(const char *word)
{
    bool is_dotted_name = strchr(word, '.') != strrchr(word, '.') &&
                          islower((unsigned char)word[0]) && consists_of(word, "._-");
    bool is_placeholder = strncmp(word, "${", 2) == 0 && consists_of(word + 2, "._}");
    return strlen(word) <= SHORT_WORD_MAX || is_keyword(word) || is_number(word) || is_path(word) ||
           is_address(word) || is_dotted_name || is_placeholder;
}

size_t zkl_cfg_plain_size(const char *value)
{
    const char *at = value;
    while (*(at += strspn(at, SEPARATORS QUOTES)) != '\0') {
        char word[1024];
        size_t size = strcspn(at, SEPARATORS QUOTES);
        if (size >= sizeof word) break;
        memcpy(word, at, size);
        word[size] = '\0';
        /* After the name of a password, even a short word or a number is secret. */
        size_t secret_end = zkl_cfg_secret_word_end(word);
        bool names_secret = secret_end > 0 &&
                            (word[0] != '/' || at[size] != '\0' || zkl_cfg_includes_password(word));
        if (names_secret || !is_plain_word(word)) break;
        at += size;
    }
    return (size_t)(at - value);
}

bool zkl_cfg_is_misplaced_password(const char *path)
{
    return !is_path(path) && access(path, F_OK) != 0;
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
