/* See password_text.h. */
#define _POSIX_C_SOURCE 200809L

#include "password_text.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define DIGITS "0123456789"
#define SEPARATORS " \t\"'"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* The size of `word` if `text` begins with it, in any letter case; otherwise 0. */
static size_t begins(const char *text, const char *word)
{
    return strncasecmp(text, word, strlen(word)) == 0 ? strlen(word) : 0;
}

size_t zkl_secret_word_end(const char *text)
{
    static const char *const words[] = { "password", "passphrase", "passwd",     "pass",
                                         "secret",   "token",      "superDigest" };
    for (const char *at = text; *at != '\0'; at++) {
        for (size_t i = 0; i < COUNT(words); i++) {
            if (begins(at, words[i]) > 0) return (size_t)(at - text) + strlen(words[i]);
        }
    }
    return 0;
}

/* The size of "digest:USER:" at the start of `text`, or 0. HOST:PORT:PORT is a member's address. */
static size_t digest_prefix_size(const char *text)
{
    size_t size = begins(text, "digest:");
    if (size == 0) return 0;
    size_t user = strcspn(text + size, ": \t");
    return text[size + user] == ':' && strspn(text + size, DIGITS) < user ? size + user + 1 : 0;
}

size_t zkl_password_offset(const char *text)
{
    static const char *const ends[] = { "Store.password", "superDigest", "superPassword",
                                        "LoginModule" };
    for (const char *at = text; *at != '\0'; at++) {
        size_t size = digest_prefix_size(at);
        if (size > 0) return (size_t)(at - text) + size;
        for (size_t i = 0; i < COUNT(ends); i++) {
            size = begins(at, ends[i]);
            if (size > 0 && strspn(at + size, "=: \t") > 0) return (size_t)(at - text) + size + 1;
        }
    }
    return 0;
}

bool zkl_consists_of(const char *word, const char *punctuation)
{
    while (isalnum((unsigned char)*word) || (*word != '\0' && strchr(punctuation, *word) != NULL))
        word++;
    return *word == '\0';
}

bool zkl_is_plain_comment(const char *text)
{
    return text[0] == '#' && strspn(text + 1, " \t") > 0 && zkl_consists_of(text + 1, " \t,.-()") &&
           strpbrk(text, DIGITS) == NULL && zkl_secret_word_end(text) == 0;
}

static bool has_extension(const char *word)
{
    static const char *const extensions[] = {
        "bcfks", "cer",  "cert",   "cfg",        "conf",       "config",   "crt", "der", "dynamic",
        "env",   "jaas", "jceks",  "jks",        "key",        "keystore", "log", "lua", "p12",
        "pem",   "pfx",  "pkcs12", "properties", "truststore", "txt",      "xml",
    };
    const char *dot = strrchr(word, '.');
    for (size_t i = 0; dot != NULL && i < COUNT(extensions); i++) {
        if (strcasecmp(dot + 1, extensions[i]) == 0) return true;
    }
    return false;
}

/* Java also takes a JAAS file as =PATH, and as a file: URL. */
static const char *without_scheme(const char *name)
{
    name += name[0] == '=';
    return name + begins(name, "file:");
}

bool zkl_has_path_form(const char *word)
{
    word = without_scheme(word);
    for (const char *at = word; *at != '\0'; at++) {
        unsigned char byte = (unsigned char)*at;
        if (byte < 0x80 && !isalnum(byte) && strchr("/._-+@~%${}", byte) == NULL) return false;
    }
    bool is_rooted = word[strspn(word, ".~")] == '/' || begins(word, "${") > 0;
    bool is_relative = strchr(word, '/') != NULL && word[strspn(word, LOWER "/._-")] == '\0';
    return is_rooted || is_relative || has_extension(word);
}

static bool is_missing(const char *name)
{
    return access(name, F_OK) != 0 && errno != EACCES;
}

size_t zkl_file_name_plain_size(const char *name)
{
    if (!is_missing(name) || !is_missing(without_scheme(name))) return strlen(name);
    const char *at = name;
    while (*(at += strspn(at, SEPARATORS)) != '\0') {
        char word[4096];
        size_t size = strcspn(at, SEPARATORS);
        if (zkl_is_plain_comment(at)) return strlen(name);
        if (size >= sizeof word) break;
        memcpy(word, at, size);
        word[size] = '\0';
        if ((size > ZKL_SHORT_WORD_MAX || strchr(word, ':') != NULL) && !zkl_has_path_form(word))
            break;
        at += size;
    }
    size_t size = (size_t)(at - name), password = zkl_password_offset(name);
    return password > 0 && password < size ? password : size;
}
