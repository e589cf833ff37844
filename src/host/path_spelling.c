/* See path_spelling.h. */
#define _POSIX_C_SOURCE 200809L

#include "host/path_spelling.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/saved_text.h"
#include "base/utf8.h"
#include "host/portable.h"
#include "host/same_file.h"
#include "wire/properties.h"

/* The encodings of Java's locale. */
enum { UTF_8, ASCII, LATIN_1, SPELLING_COUNT };
enum { FULL_NAME_SIZE = 2 * ZKL_SPELLING_PATH_SIZE };
enum use { UNUSED, PREPARED, HOLDS_DATA };

struct spellings {
    const char *key;
    char names[SPELLING_COUNT][ZKL_SPELLING_PATH_SIZE]; /* "": too long for a path */
};

static bool is_ascii(const char *text)
{
    while (*text != '\0' && (uint8_t)*text < 0x80) text++;
    return *text == '\0';
}

static bool take_value(void *user, int line, const char *key, const char *value)
{
    struct spellings *spellings = user;
    (void)line;
    if (strcmp(key, spellings->key) == 0) {
        strcpy(spellings->names[UTF_8], strlen(value) < ZKL_SPELLING_PATH_SIZE ? value : "");
    }
    return true;
}

/* The whole file is converted, because a parsed value no longer shows which bytes were \u escapes. */
static bool read_as_latin_1(struct zkl_slice text, struct spellings *spellings)
{
    (void)zkl_saved_text_begin(&text);
    char *converted = malloc(2 * text.size + 1), *end = converted;
    if (converted == NULL) return false;
    for (size_t i = 0; i < text.size; i++) end = zkl_utf8_encode(end, text.base[i]);
    size_t size = (size_t)(end - converted);
    zkl_properties_read_leniently(converted, size, take_value, spellings);
    zkl_wipe(converted, size); /* passwords */
    free(converted);
    return true;
}

/* Java writes '?' for a character that the encoding does not have. */
static void encode(const char *utf_8, int encoding, char *name)
{
    struct zkl_slice text = zkl_text(utf_8);
    for (size_t at = 0, size; at < text.size; at += size) {
        int32_t code = zkl_utf8_decode(text.base + at, text.size - at, &size);
        *name++ = (char)(code >= 0 && code <= (encoding == LATIN_1 ? 0xff : 0x7f) ? code : '?');
    }
    *name = '\0';
}

static enum use use_of_directory(const char *name)
{
    char inner[FULL_NAME_SIZE + sizeof "/version-2"];
    snprintf(inner, sizeof inner, "%s/version-2", name);
    DIR *files = opendir(inner);
    if (files == NULL) {
        bool is_unreadable = errno == EACCES && access(name, F_OK) == 0;
        snprintf(inner, sizeof inner, "%s/myid", name);
        return is_unreadable ? HOLDS_DATA : access(inner, F_OK) == 0 ? PREPARED : UNUSED;
    }
    enum use use = PREPARED;
    for (const struct dirent *file; use != HOLDS_DATA && (file = readdir(files)) != NULL;) {
        if (strncmp(file->d_name, "log.", 4) == 0 || strncmp(file->d_name, "snapshot.", 9) == 0) {
            use = HOLDS_DATA;
        }
    }
    closedir(files);
    return use;
}

static const char *resolve(const char *cwd, const char *name, char full[FULL_NAME_SIZE])
{
    if (cwd == NULL || name[0] == '/' || name[0] == '\0') return name;
    snprintf(full, FULL_NAME_SIZE, "%s/%s", cwd, name);
    return full;
}

static enum use use_of(const char *key, const char *cwd, const char *name)
{
    char full[FULL_NAME_SIZE];
    name = resolve(cwd, name, full);
    if (access(name, F_OK) != 0) return UNUSED;
    bool is_directory = strcmp(key, "dataDir") == 0 || strcmp(key, "dataLogDir") == 0;
    return is_directory ? use_of_directory(name) : HOLDS_DATA;
}

static bool is_same_file(const char *cwd, const char *name, const char *other)
{
    char full[FULL_NAME_SIZE], other_full[FULL_NAME_SIZE];
    return zkl_is_same_file(resolve(cwd, name, full), resolve(cwd, other, other_full));
}

enum zkl_spelling zkl_path_spelling_choose(struct zkl_slice text, const char *key, const char *cwd,
                                           char path[ZKL_SPELLING_PATH_SIZE],
                                           char message[ZKL_SPELLING_MESSAGE_SIZE])
{
    if (is_ascii(path)) return ZKL_SPELLING_KEPT;
    struct spellings spellings = { .key = key };
    if (!read_as_latin_1(text, &spellings)) {
        snprintf(message, ZKL_SPELLING_MESSAGE_SIZE, "%s: out of memory", key);
        return ZKL_SPELLING_REFUSED;
    }
    const char *chosen = path, *unicode = spellings.names[UTF_8];
    encode(unicode, ASCII, spellings.names[ASCII]);
    encode(unicode, LATIN_1, spellings.names[LATIN_1]);
    enum use best = use_of(key, cwd, path);
    for (int i = UTF_8; i < SPELLING_COUNT; i++) {
        const char *name = spellings.names[i];
        enum use use = is_same_file(cwd, name, chosen) ? UNUSED : use_of(key, cwd, name);
        if (use == HOLDS_DATA && best == HOLDS_DATA) {
            snprintf(message, ZKL_SPELLING_MESSAGE_SIZE,
                     "%s is ambiguous: both %.800s and %.800s hold data, because Apache ZooKeeper "
                     "reads zoo.cfg as ISO 8859-1. Move away the one that is not in use",
                     key, chosen, name);
            return ZKL_SPELLING_REFUSED;
        }
        if (use > best) {
            best = use;
            chosen = name;
        }
    }
    if (chosen != path) {
        snprintf(message, ZKL_SPELLING_MESSAGE_SIZE,
                 "%s: using %.800s, which is what %.800s means to Apache ZooKeeper: it reads "
                 "zoo.cfg as ISO 8859-1",
                 key, chosen, path);
        strcpy(path, chosen);
        return ZKL_SPELLING_CHANGED;
    }
    if (unicode[0] == '\0' || strcmp(unicode, path) == 0 || is_same_file(cwd, unicode, path)) {
        return ZKL_SPELLING_KEPT;
    }
    snprintf(message, ZKL_SPELLING_MESSAGE_SIZE,
             "%s: using %.800s, but Apache ZooKeeper would use %.800s, because it reads zoo.cfg as "
             "ISO 8859-1. Write non-ASCII characters as \\uXXXX to give both the same path",
             key, path, unicode);
    return ZKL_SPELLING_DIFFERS;
}
