/* See unit_warnings.h. */
#define _DEFAULT_SOURCE /* realpath */

#include "main/server/unit_warnings.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "uv/common/log.h"
#include "uv/disk/mount_table.h"

/* For PrivateTmp, systemd mounts subdirectories of a new systemd-private-ID on /tmp and /var/tmp.
 * From 257 on, DynamicUser alone gives those of a new tmpfs. */
static bool is_in_private_tmp(const char *name)
{
    char path[PATH_MAX];
    struct zkl_mount_table mount;
    size_t longest = 0;
    bool is_private = false;
    if (realpath(name, path) == NULL || !zkl_mount_table_open(&mount)) return false;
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

/* Another service, such as a test runner, has started this server without a lasting zoo.cfg. */
static bool is_temporary(const struct zkl_plan *plan)
{
    const char *main_pid = getenv("SYSTEMD_EXEC_PID");
    return main_pid != NULL && strtol(main_pid, NULL, 10) != getpid() &&
           (plan->cfg_name == NULL || is_in_private_tmp(plan->cfg_name));
}

static void warn_of_private_tmp(const struct zkl_plan *plan, const char *directory)
{
    if (!is_in_private_tmp(directory) || is_temporary(plan)) return;
    zkl_log(ZKL_LOG_WARNING,
            "%s is in the service's private temporary directory (PrivateTmp), so systemd erases "
            "the data at each stop or restart; first move it as docs/operating/server.md describes",
            directory);
}

static bool has_password_credential(void)
{
    char name[PATH_MAX];
    const char *directory = getenv("CREDENTIALS_DIRECTORY");
    if (directory == NULL) return false;
    snprintf(name, sizeof name, "%s/password", directory);
    return access(name, F_OK) == 0;
}

void zkl_unit_warnings_log(const struct zkl_plan *plan)
{
    warn_of_private_tmp(plan, plan->cfg.data_directory);
    if (strcmp(plan->cfg.log_directory, plan->cfg.data_directory) != 0)
        warn_of_private_tmp(plan, plan->cfg.log_directory);
    if (!plan->is_open || !has_password_credential()) return;
    zkl_log(ZKL_LOG_WARNING,
            "the service loads the credential 'password', but --open allows unauthenticated "
            "access; set ZKLUA_OPTIONS to --password-file %%t/credentials/%%n/password, because "
            "systemd before 251 ignores a line with %%d");
}
