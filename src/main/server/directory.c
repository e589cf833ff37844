/* What there is to do about a data directory without serving it. */
#define _DEFAULT_SOURCE

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/path_spelling.h"
#include "main/config/cfg_secrets.h"
#include "main/machine.h"
#include "main/server/auth_record.h"
#include "main/server/directory.h"
#include "main/server/errors.h"
#include "main/server/plan_cfg.h"
#include "main/server/recovery_role.h"
#include "wire/properties.h"

/* --- which ---------------------------------------------------------------------------------- */

static void note_key(struct zkl_directory *directory, const char *key)
{
    char *keys = directory->other_keys;
    size_t size = strlen(keys), room = sizeof directory->other_keys - size;
    if (snprintf(keys + size, room, "%s%s", size > 0 ? ", " : "", key) >= (int)room) {
        strcpy(keys + sizeof directory->other_keys - sizeof "...", "...");
    }
}

static void take_setting(struct zkl_directory *directory, const char *key, const char *shown,
                         const char *value)
{
    if (strcmp(key, "snapshot.trust.empty") == 0) {
        directory->options.trust_empty_snapshot = strcasecmp(value, "true") == 0;
    } else if (strcmp(key, "digest.enabled") == 0) {
        directory->options.omits_digest = strcasecmp(value, "true") != 0;
    } else if (strcmp(key, "enforceQuota") == 0) {
        directory->enforces_quotas = strcasecmp(value, "true") == 0;
    } else if (strncmp(key, "server.", strlen("server.")) != 0 &&
               strcmp(key, "standaloneEnabled") != 0 && strcmp(key, "clientPort") != 0 &&
               strcmp(key, "extendedTypesEnabled") != 0) {
        note_key(directory, shown);
    }
}

/* NULL: the key names no path that is needed here. */
static char *path_for(struct zkl_directory *directory, const char *key)
{
    if (strcmp(key, "dataDir") == 0) return directory->data;
    if (strcmp(key, "dataLogDir") == 0) return directory->log;
    return strcmp(key, "dynamicConfigFile") == 0 ? directory->dynamic_file : NULL;
}

struct reading {
    struct zkl_directory *directory;
    struct zkl_cfg_position position;
};

/* No key of a zoo.cfg is rejected here: a server whose settings zklua does not support has its data
 * all the same. */
static bool take_property(void *user, int line, const char *key, const char *value)
{
    struct reading *reading = user;
    char *path = path_for(reading->directory, key), buffer[ZKL_CFG_SHOWN_NAME_SIZE];
    const char *shown = zkl_cfg_shown_name(&reading->position, key, value, buffer);
    (void)line;
    if (path == NULL) {
        take_setting(reading->directory, key, shown, value);
        return true;
    }
    if (zkl_cfg_includes_password(value))
        return zkl_complain("the value of %s " ZKL_CFG_INCLUDES_PASSWORD, key);
    if (strlen(value) >= ZKL_ZOO_CFG_PATH_MAX)
        return zkl_complain("%s is too long: the limit is %d bytes", key, ZKL_ZOO_CFG_PATH_MAX - 1);
    strcpy(path, value);
    return true;
}

static bool read_properties(struct zkl_directory *directory, const char *name)
{
    size_t size;
    const char *why = NULL;
    char *text = zkl_cfg_load(name, &size);
    if (text == NULL) return false;
    struct reading reading = { .directory = directory };
    int line = zkl_properties_read(text, size, take_property, &reading, &why);
    free(text);
    if (line > 0) zkl_complain("%s:%d: %s", name, line, why);
    return line == 0;
}

static bool choose_spellings(struct zkl_directory *directory, const char *name)
{
    static const char *const keys[] = { "dataDir", "dataLogDir", "dynamicConfigFile" };
    char message[ZKL_SPELLING_MESSAGE_SIZE];
    size_t size;
    char *text = zkl_cfg_load(name, &size);
    bool is_clear = text != NULL;
    for (size_t i = 0; is_clear && i < sizeof keys / sizeof keys[0]; i++) {
        enum zkl_spelling result = zkl_path_spelling_choose(
            (struct zkl_slice) { (const uint8_t *)text, size }, keys[i], NULL,
            path_for(directory, keys[i]), message);
        is_clear = result != ZKL_SPELLING_REFUSED;
        if (!is_clear || result == ZKL_SPELLING_CHANGED) zkl_complain("%s: %s", name, message);
    }
    free(text);
    return is_clear;
}

static int read_config(struct zkl_directory *directory, const char *name)
{
    if (!read_properties(directory, name) || !choose_spellings(directory, name))
        return ZKL_EXIT_USAGE;
    if (directory->dynamic_file[0] != '\0') {
        const char *file = directory->dynamic_file;
        if (file[zkl_file_name_plain_size(file)] != '\0') {
            return zkl_misused("dynamicConfigFile=" ZKL_HIDDEN
                               " names no existing file (" ZKL_HIDDEN_REASON ")");
        }
        if (!read_properties(directory, file)) return ZKL_EXIT_USAGE;
    }
    directory->options.role = zkl_recovery_role_read(name, directory->data);
    directory->options.is_member = directory->options.role != ZKL_ROLE_STANDALONE;
    if (directory->data[0] != '\0') return ZKL_EXIT_OK;
    zkl_complain("%s: dataDir is not set", name);
    return ZKL_EXIT_USAGE;
}

/* A name alone says nothing about logs elsewhere. */
static int use_directory(struct zkl_directory *directory, const char *name)
{
    struct zkl_store_report report;
    if (strlen(name) >= sizeof directory->data)
        return zkl_fail("%s: %s", name, strerror(ENAMETOOLONG));
    strcpy(directory->data, name);
    directory->enforces_quotas = true;
    if (zkl_store_complete(&directory->options, &report) == 0) return ZKL_EXIT_OK;
    return zkl_fail("%s: %s", name, report.text);
}

int zkl_directory_find(struct zkl_directory *directory, const char *name)
{
    struct stat about;
    memset(directory, 0, sizeof *directory);
    directory->options = (struct zkl_store_options) {
        .allocator = zkl_machine_allocator,
        .files = &zkl_posix_files,
        .data_directory = directory->data,
        .role = ZKL_ROLE_UNKNOWN,
        .snapshots_kept = 3,
        .snapshot_bytes_max = -1,
        .log_bytes_max = -1,
        .seed = zkl_machine_seed(),
    };
    if (stat(name, &about) != 0 || !S_ISREG(about.st_mode)) return use_directory(directory, name);
    int status = read_config(directory, name);
    if (directory->log[0] != '\0') directory->options.log_directory = directory->log;
    return status;
}

/* --- what is in it ---------------------------------------------------------------------------- */

struct zkl_server *zkl_directory_server(const struct zkl_directory *directory)
{
    const struct zkl_server_options options = {
        .allocator = zkl_machine_allocator,
        .crypto = zkl_machine_crypto,
        .ttl_nodes = true,
        .ignores_digests = directory->options.omits_digest,
    };
    struct zkl_server *server = zkl_server_new(&options);
    if (server == NULL) zkl_complain("out of memory");
    return server;
}

static void print_content(const struct zkl_server *server)
{
    struct zkl_server_counts counts;
    zkl_server_count(server, &counts);
    printf("zxid 0x%" PRIx64 ", %" PRIu64 " nodes, %" PRIu64 " sessions, digest 0x%" PRIx64 "\n",
           (uint64_t)zkl_server_zxid(server), counts.nodes, counts.sessions,
           zkl_server_digest(server));
}

/* On a full disk the list of what is lost would be missing, and nobody would know. */
static int finish_output(int status)
{
    int reason = fflush(stdout) != 0 ? errno : ferror(stdout) != 0 ? EIO : 0;
    if (reason == 0) return status;
    return zkl_fail("cannot write to standard output: %s", strerror(reason));
}

/* What was done says itself; then what is there now, in `result`. */
static int conclude(const char *name, const char *result, int status,
                    const struct zkl_store_report *report, struct zkl_server *server)
{
    const char *text = report->text[0] != '\0' ? report->text : NULL;
    if (status != 0) {
        zkl_complain("%s: %s", name, text != NULL ? text : strerror(-status));
    } else {
        if (text != NULL) printf("%s: %s\n", result, text);
        printf("%s: ", result);
        print_content(server);
    }
    zkl_server_free(server);
    return finish_output(status == 0 ? ZKL_EXIT_OK : ZKL_EXIT_FAILED);
}

int zkl_directory_check(const char *name)
{
    struct zkl_directory directory;
    struct zkl_store_report report = { .text = "" };
    int found = zkl_directory_find(&directory, name);
    if (found != ZKL_EXIT_OK) return found;
    struct zkl_server *server = zkl_directory_server(&directory);
    if (server == NULL) return ZKL_EXIT_FAILED;
    int status = zkl_store_check(&directory.options, server, &report);
    int exit_status = conclude(name, name, status, &report, server);
    const char *problem = zkl_auth_record_problem(directory.data);
    if (problem != NULL) exit_status = zkl_fail(ZKL_AUTH_RECORD_UNUSABLE, directory.data, problem);
    if (status == -EWOULDBLOCK) {
        zkl_complain("--check cannot read the files of a running server. Stop the server first, or "
                     "copy the data (cp -a) and check the copy; a write during the copy can leave "
                     "the end of its transaction log incomplete. `zklua doctor DIR` runs quicker "
                     "checks without stopping the server");
    }
    return exit_status;
}

/* How much of a path is there already: the size of its longest beginning that is. */
static size_t size_that_exists(const char *path)
{
    char part[PATH_MAX];
    struct stat about;
    snprintf(part, sizeof part, "%s", path);
    while (part[0] != '\0' && stat(part, &about) != 0) {
        char *slash = strrchr(part, '/');
        *(slash != NULL ? slash : part) = '\0';
    }
    return strlen(part);
}

/* Removes the empty directories at the end of a path, of which `kept` bytes stay. */
static void remove_directories(const char *path, size_t kept)
{
    char part[PATH_MAX];
    snprintf(part, sizeof part, "%s", path);
    while (strlen(part) > kept && (rmdir(part) == 0 || errno == ENOENT)) {
        char *slash = strrchr(part, '/');
        *(slash != NULL ? slash : part) = '\0';
    }
}

static void print_left_out(const char *transaction)
{
    printf("left out: %s\n", transaction);
}

/* A failure leaves nothing behind: the store removes its files, and what holds them goes here. */
int zkl_directory_salvage(const char *name, const char *out)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/version-2", out);
    if (size < 0 || size >= PATH_MAX) return zkl_fail("%s: %s", out, strerror(ENAMETOOLONG));
    size_t before = size_that_exists(path);
    struct zkl_directory directory;
    int found = zkl_directory_find(&directory, name);
    if (found != ZKL_EXIT_OK) return found;
    struct zkl_store_report report = { .text = "" };
    struct zkl_server *server = zkl_directory_server(&directory);
    if (server == NULL) return ZKL_EXIT_FAILED;
    signal(SIGXFSZ, SIG_IGN); /* a file that may not grow is a failed write, which is told */
    directory.options.left_out = print_left_out;
    int status = zkl_store_salvage(&directory.options, out, server, &report);
    if (status != 0) remove_directories(path, before);
    status = conclude(name, out, status, &report, server);
    if (status == ZKL_EXIT_OK && !zkl_auth_record_copy(directory.data, out)) return ZKL_EXIT_FAILED;
    bool lost = report.zxid_last != 0 || report.left_out > 0;
    return status == ZKL_EXIT_OK && lost ? ZKL_EXIT_LOSS : status;
}

bool zkl_directory_was_served(const char *data)
{
    char name[ZKL_ZOO_CFG_PATH_MAX + 32];
    snprintf(name, sizeof name, "%s/" ZKL_SECRET_NAME, data);
    return access(name, F_OK) == 0;
}
