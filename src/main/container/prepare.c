/* See prepare.h. */
#define _GNU_SOURCE /* environ, explicit_bzero */

#include "main/container/prepare.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/saved_text.h"
#include "host/path_spelling.h"
#include "main/config/cfg_redact.h"
#include "main/config/zoo_cfg.h"
#include "main/container/files.h"
#include "main/container/myid.h"
#include "main/container/variables.h"
#include "main/container/volumes.h"
#include "main/container/warnings.h"
#include "main/server/directory.h"
#include "main/server/errors.h"
#include "wire/properties.h"

struct directories {
    char data[ZKL_ZOO_CFG_PATH_MAX], logs[ZKL_ZOO_CFG_PATH_MAX]; /* "": not set */
};

static bool note_directory(void *user, int line, const char *key, const char *value)
{
    struct directories *found = user;
    (void)line;
    if (zkl_cfg_includes_password(value)) value = ""; /* the server refuses it without quoting it */
    if (strcmp(key, "dataDir") == 0) snprintf(found->data, sizeof found->data, "%s", value);
    if (strcmp(key, "dataLogDir") == 0) snprintf(found->logs, sizeof found->logs, "%s", value);
    return true;
}

/* Consumes `text`. The server reports what is wrong with it. */
static void take_directories(char *text, struct directories *found)
{
    char message[ZKL_SPELLING_MESSAGE_SIZE];
    struct zkl_slice body = zkl_text(text);
    char *copy = zkl_saved_text_begin(&body) == NULL ? strdup((const char *)body.base) : NULL;
    found->data[0] = found->logs[0] = '\0';
    if (copy != NULL) {
        zkl_properties_read_leniently(copy, body.size, note_directory, found);
        explicit_bzero(copy, body.size);
        zkl_path_spelling_choose(body, "dataDir", NULL, found->data, message);
        zkl_path_spelling_choose(body, "dataLogDir", NULL, found->logs, message);
    }
    free(copy);
    zkl_setup_free_text(text);
}

static bool check_access(const struct directories *directories)
{
    return zkl_volumes_check_access(directories->data) &&
           (directories->logs[0] == '\0' || zkl_volumes_check_access(directories->logs));
}

/* NULL: the reason was printed. */
static char *generate(bool logs_apart)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    const char *wrong = out != NULL ? zkl_variables_write_cfg(environ, logs_apart, out) : NULL;
    if (out == NULL || fclose(out) != 0) wrong = "out of memory";
    if (wrong == NULL) return text;
    zkl_complain("%s", wrong);
    zkl_setup_free_text(text);
    return NULL;
}

static bool write_cfg(const char *name, struct directories *directories)
{
    char *text = generate(true);
    if (text == NULL) return false;
    take_directories(text, directories);
    const char *data = directories->data, *logs = directories->logs;
    const char *extra = zkl_variable(environ, "ZOO_CFG_EXTRA") != NULL
                            ? zkl_variable(environ, "ZOO_CFG_EXTRA")
                            : "";
    if (data[0] == '\0') return zkl_complain("ZOO_DATA_DIR or ZOO_CFG_EXTRA sets no valid dataDir");
    if (!zkl_setup_check_foreign_volumes(data) || !zkl_volumes_check_access(data)) return false;
    bool is_fixed = logs[0] == '\0' || strstr(extra, "dataLogDir") != NULL;
    enum zkl_logs_place place = is_fixed ? ZKL_LOGS_APART : zkl_volumes_place_logs(data, logs);
    if (place == ZKL_LOGS_MISSING) {
        return zkl_complain("%s has snapshots, but their transaction logs are not in %s: mount the "
                            "volume that the previous container had there, which may be an "
                            "anonymous one. To start from the snapshots alone, and lose all later "
                            "writes, set ZOO_DATA_LOG_DIR=%s",
                            data, logs, data);
    }
    if (place == ZKL_LOGS_WITH_DATA) {
        zkl_complain("note: the transaction logs are kept in %s, because %s %s", data, logs,
                     zkl_volumes_have_data(data) ? "does not have the existing ones"
                                                 : "is not a named volume or a bind mount");
        directories->logs[0] = '\0';
    }
    if (!check_access(directories) || (text = generate(place == ZKL_LOGS_APART)) == NULL)
        return false;
    bool has_secret = strstr(extra, "assword") != NULL || strstr(extra, "Digest") != NULL;
    bool is_written = zkl_setup_write_text(name, text, has_secret ? 0600 : 0644);
    zkl_setup_free_text(text);
    return is_written;
}

static void read_cfg(const char *name, struct directories *directories)
{
    char reason[ZKL_SETUP_PATH_SIZE + 64];
    char *text = zkl_setup_read_text(name);
    if (text == NULL) return;
    bool is_ours = strncmp(text, ZKL_GENERATED_HEADER, strlen(ZKL_GENERATED_HEADER)) == 0;
    snprintf(reason, sizeof reason, "%s exists; edit that file%s", name,
             is_ours ? ", or delete it to have it written again" : "");
    zkl_setup_warn_overridden(text, reason);
    take_directories(text, directories);
}

bool zkl_setup_keep_logs(const char *cfg)
{
    struct directories found;
    struct stat about; /* a pipe can be read only once */
    char *text = stat(cfg, &about) == 0 && S_ISREG(about.st_mode) ? zkl_setup_read_text(cfg) : NULL;
    if (text == NULL) return true;
    take_directories(text, &found);
    return found.logs[0] == '\0' || zkl_volumes_link_logs(found.data, found.logs);
}

bool zkl_setup_prepare(const struct zkl_setup *setup)
{
    struct directories directories = { "", "" };
    bool is_official = setup->kind == ZKL_SETUP_EXISTING || setup->kind == ZKL_SETUP_GENERATED;
    /* Foreign variables must not stop the restart of a server that has run without reading them. */
    bool is_first_start = setup->kind == ZKL_SETUP_BUILT_IN &&
                          !zkl_directory_was_served(zkl_variable(environ, "ZOO_DATA_DIR"));
    bool may_refuse = is_first_start || setup->kind == ZKL_SETUP_GENERATED;
    int64_t id;
    const char *wrong = zkl_variables_id(environ, &id);
    if (wrong != NULL) return zkl_complain("%s", wrong);
    if (!zkl_setup_check_foreign_variables(may_refuse)) return false;
    if (setup->kind == ZKL_SETUP_BUILT_IN && !zkl_setup_exists(setup->cfg)) {
        return zkl_complain("a volume hides %s: put that file in it, or set ZOO_MY_ID=1 to start "
                            "from the variables",
                            setup->cfg);
    }
    if (setup->kind != ZKL_SETUP_GENERATED) {
        read_cfg(setup->cfg, &directories);
    } else if (!write_cfg(setup->cfg, &directories)) {
        return false;
    }
    const char *data = directories.data, *logs = directories.logs;
    if (data[0] == '\0') return true;
    if (setup->kind == ZKL_SETUP_BUILT_IN && !zkl_setup_check_foreign_volumes(data)) return false;
    if (!zkl_volumes_check_access(data)) return false;
    if (logs[0] != '\0' && !zkl_volumes_link_logs(data, logs)) return false;
    return check_access(&directories) &&
           zkl_setup_settle_myid(
               data, id, is_official && strcmp(data, zkl_variable(environ, "ZOO_DATA_DIR")) == 0);
}
