/* See unit_check.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "main/server/unit_check.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/same_file.h"
#include "main/server/errors.h"
#include "uv/disk/mount_table.h"

/* For PrivateTmp, systemd mounts subdirectories of a new systemd-private-ID on /tmp and /var/tmp.
 * From 257 on, DynamicUser alone gives those of a new tmpfs. */
static bool is_in_private_tmp(const char *name)
{
    char path[PATH_MAX];
    struct zkl_mount_table mount;
    size_t longest = 0;
    bool is_private = false;
    if (name[0] == '\0' || !zkl_path_resolve(name, path) || !zkl_mount_table_open(&mount))
        return false;
    while (zkl_mount_table_next(&mount)) {
        if (zkl_path_below(path, mount.point) == NULL || strlen(mount.point) < longest) continue;
        longest = strlen(mount.point);
        is_private = strstr(mount.root, "/systemd-private-") != NULL ||
                     (mount.is_tmpfs &&
                      (strcmp(mount.root, "/tmp") == 0 || strcmp(mount.root, "/var-tmp") == 0));
    }
    zkl_mount_table_close(&mount);
    return is_private;
}

/* systemd before 248 does not set the variable, and a test runner may clear it. The parent of a main
 * process is systemd, which is outside the service's mount namespace. */
static bool is_started_by_service(void)
{
    char parent[64];
    const char *main_pid = getenv("SYSTEMD_EXEC_PID");
    if (main_pid != NULL) return strtol(main_pid, NULL, 10) != getpid();
    snprintf(parent, sizeof parent, "/proc/%ld/ns/mnt", (long)getppid());
    return getppid() != 1 && zkl_is_same_file(parent, "/proc/self/ns/mnt");
}

/* Another service, such as a test runner, has started this server without a lasting zoo.cfg or data. */
static bool is_temporary(const struct zkl_plan *plan)
{
    const char *kept = plan->cfg_name != NULL ? plan->cfg_name : plan->cfg.data_directory;
    return is_started_by_service() && (plan->memory || is_in_private_tmp(kept));
}

static bool has_password_credential(void)
{
    char name[PATH_MAX];
    const char *directory = getenv("CREDENTIALS_DIRECTORY");
    if (directory == NULL) return false;
    snprintf(name, sizeof name, "%s/password", directory);
    return access(name, F_OK) == 0;
}

bool zkl_unit_check(const struct zkl_plan *plan)
{
    const char *data = plan->cfg.data_directory, *logs = plan->cfg.log_directory;
    const char *erased = is_in_private_tmp(data) ? data : is_in_private_tmp(logs) ? logs : NULL;
    bool ignores_password = plan->is_open && has_password_credential();
    if ((erased == NULL && !ignores_password) || is_temporary(plan)) return true;
    if (erased != NULL) {
        zkl_complain("%s is in the service's private temporary directory (PrivateTmp), which "
                     "systemd erases at each stop: use a directory below /var/lib, or --memory. If "
                     "a running server has data there, first copy it out as "
                     "docs/operating/upgrading.md describes",
                     erased);
    }
    if (ignores_password) {
        zkl_complain("the service loads the credential 'password', but --open allows "
                     "unauthenticated access: set ZKLUA_OPTIONS to --password-file "
                     "%%t/credentials/%%n/password (systemd before 251 ignores a line with %%d), "
                     "or remove the credential");
    }
    return false;
}
