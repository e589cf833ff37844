/* Reads and writes zklua.auth, the record of the authentication that a data directory is served with.
 * It lies beside version-2, where Apache ZooKeeper does not look. Format version 1:
 *
 *     zklua.auth 1
 *     KEY DETAIL SOURCE      one line for each requirement
 *     crc32 HHHHHHHH         of all bytes before this line
 *
 * KEY is a key of zoo.cfg. DETAIL is a list of schemes with commas, ZKL_AUTH_DESPITE_OFF, or "-". SOURCE
 * is ignored. It is written as "flags", with which releases up to 1.2 never drop a requirement by
 * themselves. The file holds no secret. */
#ifndef ZKLUA_MAIN_SERVER_AUTH_RECORD_H
#define ZKLUA_MAIN_SERVER_AUTH_RECORD_H

#include "main/config/zoo_cfg.h"

#define ZKL_AUTH_DESPITE_OFF "off" /* the setting that drops the demand was there too */

/* The format of the error for a record that cannot be used, with the directory and the reason. */
#define ZKL_AUTH_RECORD_UNUSABLE                                                                   \
    "cannot use %.500s/" ZKL_AUTH_RECORD_NAME ": %s. It records the authentication that this "     \
    "data requires: check that the server's settings require all that you need, then remove the "  \
    "file"

enum { ZKL_AUTH_ENTRIES_MAX = 16, ZKL_AUTH_WORD_SIZE = 64 };

struct zkl_auth_entry {
    char key[ZKL_AUTH_WORD_SIZE], detail[ZKL_AUTH_WORD_SIZE];
};

struct zkl_auth_record {
    struct zkl_auth_entry entries[ZKL_AUTH_ENTRIES_MAX];
    size_t count;
};

/* Returns NULL, or why the record cannot be used. A missing file is a record without entries. */
const char *zkl_auth_record_read(const char *directory, struct zkl_auth_record *record);

/* Replaces the file atomically and durably; without entries, removes it. Returns 0 or -errno. */
int zkl_auth_record_write(const char *directory, const struct zkl_auth_record *record);

/* Copies the file, if there is one, even if it is corrupt. false: the error was printed. */
bool zkl_auth_record_copy(const char *from_directory, const char *to_directory);

/* Returns NULL, or why the record cannot be used. */
const char *zkl_auth_record_problem(const char *directory);

#endif
