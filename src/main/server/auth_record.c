/* See auth_record.h. */
#define _POSIX_C_SOURCE 200809L

#include "main/server/auth_record.h"

#include <errno.h>
#include <inttypes.h>
#include <libdeflate.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "main/config/cfg_file.h"
#include "main/server/errors.h"

#define HEADER "zklua.auth 1\n"
#define TRAILER "crc32 %08" PRIx32 "\n"

enum {
    TRAILER_SIZE = sizeof "crc32 01234567\n" - 1,
    NAME_SIZE = ZKL_ZOO_CFG_PATH_MAX + sizeof "/" ZKL_AUTH_RECORD_NAME,
    MODE = 0644
};

static const char corrupt[] = "it is corrupt";

static void name_file(const char *directory, char name[NAME_SIZE])
{
    snprintf(name, NAME_SIZE, "%s/" ZKL_AUTH_RECORD_NAME, directory);
}

/* Returns NULL, with *text NULL if there is no file; or why the file cannot be read. */
static const char *read_text(const char *directory, char **text, size_t *size)
{
    char name[NAME_SIZE];
    struct stat about;
    *text = NULL;
    name_file(directory, name);
    if (lstat(name, &about) != 0) {
        /* No server can start from a directory that it cannot enter, and the store reports why. */
        bool is_missing = errno == ENOENT || errno == ENOTDIR || errno == EACCES ||
                          errno == ELOOP || errno == ENAMETOOLONG;
        return is_missing ? NULL : strerror(errno);
    }
    if (stat(name, &about) != 0 || !S_ISREG(about.st_mode)) return "it is not a regular file";
    int status = zkl_cfg_file_read(name, text, size);
    return status == 0 ? NULL : strerror(-status);
}

/* Copies the text before the next `end` in this line, and moves *at behind it. */
static bool take_field(const char **at, char end, char *field, size_t capacity)
{
    size_t size = strcspn(*at, (char[]) { end, '\n', '\0' });
    if (size == 0 || size >= capacity || (*at)[size] != end) return false;
    memcpy(field, *at, size);
    field[size] = '\0';
    *at += size + 1;
    return true;
}

static const char *parse(char *text, size_t size, struct zkl_auth_record *record)
{
    char trailer[TRAILER_SIZE + 1], source[ZKL_ZOO_CFG_PATH_MAX];
    if (size < strlen(HEADER) + TRAILER_SIZE) return corrupt;
    size -= TRAILER_SIZE;
    snprintf(trailer, sizeof trailer, TRAILER, libdeflate_crc32(0, text, size));
    if (memcmp(text + size, trailer, TRAILER_SIZE) != 0) return corrupt;
    text[size] = '\0';
    if (strncmp(text, HEADER, strlen(HEADER)) != 0)
        return "a later release wrote it, in another format";
    for (const char *at = text + strlen(HEADER); at < text + size; record->count++) {
        if (record->count == ZKL_AUTH_ENTRIES_MAX) return corrupt;
        struct zkl_auth_entry *entry = &record->entries[record->count];
        if (!take_field(&at, ' ', entry->key, sizeof entry->key) ||
            !take_field(&at, ' ', entry->detail, sizeof entry->detail) ||
            !take_field(&at, '\n', source, sizeof source)) {
            return corrupt;
        }
    }
    return NULL;
}

const char *zkl_auth_record_read(const char *directory, struct zkl_auth_record *record)
{
    char *text;
    size_t size = 0;
    record->count = 0;
    const char *why = read_text(directory, &text, &size);
    if (text != NULL) why = parse(text, size, record);
    free(text);
    return why;
}

int zkl_auth_record_write(const char *directory, const struct zkl_auth_record *record)
{
    char name[NAME_SIZE];
    name_file(directory, name);
    if (record->count == 0) return zkl_cfg_file_remove(name);
    char text[sizeof HEADER + sizeof record->entries + ZKL_AUTH_ENTRIES_MAX * sizeof "flags" +
              TRAILER_SIZE];
    const size_t capacity = sizeof text;
    size_t size = (size_t)snprintf(text, capacity, HEADER);
    for (size_t i = 0; i < record->count; i++) {
        const struct zkl_auth_entry *entry = &record->entries[i];
        size += (size_t)snprintf(text + size, capacity - size, "%s %s flags\n", entry->key,
                                 entry->detail);
    }
    size += (size_t)snprintf(text + size, capacity - size, TRAILER,
                             libdeflate_crc32(0, text, size));
    return zkl_cfg_file_write(name, MODE, (struct zkl_slice) { (const uint8_t *)text, size });
}

bool zkl_auth_record_copy(const char *from_directory, const char *to_directory)
{
    char *text, name[NAME_SIZE];
    size_t size = 0;
    const char *why = read_text(from_directory, &text, &size);
    if (why != NULL) return zkl_complain(ZKL_AUTH_RECORD_UNUSABLE, from_directory, why);
    if (text == NULL) return true;
    name_file(to_directory, name);
    int status = zkl_cfg_file_write(name, MODE, (struct zkl_slice) { (const uint8_t *)text, size });
    free(text);
    return status == 0 || zkl_complain("cannot write %s: %s", name, strerror(-status));
}

const char *zkl_auth_record_problem(const char *directory)
{
    struct zkl_auth_record record;
    return zkl_auth_record_read(directory, &record);
}
