/* See bin_directory.h. */
#define _DEFAULT_SOURCE /* realpath */

#include "main/config/jvm/bin_directory.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/same_file.h"

enum { PATH_SIZE = ZKL_ZOO_CFG_PATH_MAX };

static bool join(char path[PATH_SIZE], const char *directory, const char *name)
{
    const char *slash = directory[0] != '\0' && name[0] == '\0' ? "" : "/";
    return snprintf(path, PATH_SIZE, "%s%s%s", directory, slash, name) < PATH_SIZE;
}

static bool has(const char *directory, const char *name)
{
    char path[PATH_SIZE];
    return join(path, directory, name) && access(path, F_OK) == 0;
}

static bool make_absolute(const char *name, char path[PATH_SIZE])
{
    char here[PATH_SIZE];
    if (name[0] == '/') return join(path, name, "");
    return getcwd(here, sizeof here) != NULL && join(path, here, name);
}

/* Removes the last name from the text of an absolute path, so that a link is not followed: `conf` is
 * often a link to another place. The root becomes "". */
static void go_up(char *path)
{
    int names = 1;
    for (char *slash; names > 0 && (slash = strrchr(path, '/')) != NULL; *slash = '\0') {
        if (strcmp(slash, "/..") == 0) {
            names++;
        } else if (slash[1] != '\0' && strcmp(slash, "/.") != 0) {
            names--;
        }
    }
}

static bool has_scripts(const char *prefix, char *bin)
{
    return join(bin, prefix, "bin") &&
           (has(bin, "zkServer.sh") || has(bin, "zkEnv.sh") || has(prefix, "libexec/zkEnv.sh"));
}

/* Tries `cfg_directory` as any sibling of PREFIX/bin, and as PREFIX/etc/zookeeper. `path` is its
 * absolute path, and is changed. */
static bool search_parents(char *path, const char *cfg_directory, char *bin)
{
    char expected[PATH_SIZE];
    go_up(path);
    if (has_scripts(path, bin)) return true;
    go_up(path);
    return join(expected, path, "etc/zookeeper") && zkl_is_same_file(expected, cfg_directory) &&
           has_scripts(path, bin);
}

bool zkl_bin_directory_beside(const char *cfg_directory, char bin[ZKL_ZOO_CFG_PATH_MAX])
{
    static const char *const packaged[] = { "/usr/share/zookeeper/bin", "/usr/lib/zookeeper/bin" };
    char path[PATH_MAX > PATH_SIZE ? PATH_MAX : PATH_SIZE];
    if (make_absolute(cfg_directory, path) && search_parents(path, cfg_directory, bin)) return true;
    if (realpath(cfg_directory, path) != NULL && search_parents(path, cfg_directory, bin))
        return true;
    if (!zkl_is_same_file(cfg_directory, "/etc/zookeeper/conf")) return false;
    for (size_t i = 0; i < sizeof packaged / sizeof packaged[0]; i++) {
        if (has(packaged[i], "zkServer.sh")) return join(bin, packaged[i], "");
    }
    return false;
}

static bool search_path(char *bin)
{
    char entry[PATH_SIZE];
    for (const char *at = getenv("PATH"); at != NULL && *at != '\0'; at += *at == ':') {
        size_t size = strcspn(at, ":");
        snprintf(entry, sizeof entry, "%.*s", (int)size, at);
        if (size > 0 && has(entry, "zkServer.sh") && make_absolute(entry, bin)) return true;
        at += size;
    }
    return false;
}

void zkl_bin_directory_infer(const char *cfg_directory, char bin[ZKL_ZOO_CFG_PATH_MAX])
{
    char path[PATH_SIZE];
    const char *named = getenv("ZOOBINDIR");
    bool has_directory = cfg_directory[0] != '\0';
    if (named != NULL && named[0] != '\0' && make_absolute(named, bin)) return;
    if ((has_directory && zkl_bin_directory_beside(cfg_directory, bin)) || search_path(bin)) return;
    if (has_directory && make_absolute(cfg_directory, path)) {
        go_up(path);
        if (join(bin, path, "bin")) return;
    }
    strcpy(bin, "/usr/bin"); /* the default of zkEnv.sh */
}
