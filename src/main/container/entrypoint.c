/* See entrypoint.h. */
#define _GNU_SOURCE /* environ, setgroups, nftw */

#include "main/container/entrypoint.h"

#include <errno.h>
#include <ftw.h>
#include <grp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "main/container/prepare.h"
#include "main/container/setup.h"
#include "main/container/variables.h"
#include "main/container/warnings.h"
#include "main/launcher/zk_server.h"
#include "main/server/errors.h"

#define PROGRAM "/usr/bin/zklua"

enum { SERVER_ID = 1000 /* uid and gid */, OPEN_DIRECTORIES = 16, EXIT_NOT_FOUND = 127 };

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

/* --- leaving root ---------------------------------------------------------------------------------- */

static int change_owner(const char *name, const struct stat *about, int type, struct FTW *place)
{
    (void)place;
    return type == FTW_NS || about->st_uid == SERVER_ID ? 0 : lchown(name, SERVER_ID, (gid_t)-1);
}

/* Docker creates a missing host directory for root. Without the capabilities for these steps, the
 * server keeps running as root. */
static bool leave_root(void)
{
    static const char *const names[] = { "ZOO_DATA_DIR", "ZOO_DATA_LOG_DIR", "ZOO_LOG_DIR" };
    if (setgroups(0, NULL) != 0 || setgid(SERVER_ID) != 0) {
        zkl_complain("note: the server runs as root: cannot change its group: %s", strerror(errno));
        return true;
    }
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *directory = zkl_variable(environ, names[i]);
        if (nftw(directory, change_owner, OPEN_DIRECTORIES, FTW_PHYS) == 0 || errno == ENOENT)
            continue;
        zkl_complain("note: cannot change the owner of %s: %s", directory, strerror(errno));
    }
    return setuid(SERVER_ID) == 0 || zkl_complain("cannot change to uid %d: %s; start the "
                                                  "container as that user",
                                                  SERVER_ID, strerror(errno));
}

/* --- zkServer.sh ----------------------------------------------------------------------------------- */

bool zkl_is_in_image(void)
{
    return access(ZKL_IMAGE_CFG_COPY, F_OK) == 0;
}

/* The image's own zoo.cfg would start an ensemble member as a standalone server. */
static bool check_named(const struct zkl_setup *setup)
{
    struct zkl_setup usual;
    zkl_setup_choose(&usual, NULL, NULL);
    return strcmp(setup->cfg, ZKL_IMAGE_CFG) != 0 || strcmp(usual.cfg, ZKL_IMAGE_CFG) == 0 ||
           zkl_complain(ZKL_IMAGE_CFG " is the image's default, and would override this "
                                      "container's settings: do not name it or its directory");
}

static int run_zk_server(int argc, char **argv, bool may_leave_root)
{
    struct zkl_setup setup;
    int at = argc > 2 && strcmp(argv[1], "--config") == 0 ? 3 : 1;
    if (argc <= at || argc > at + 2) return zkl_zk_server_main(argc, argv);
    const char *directory = at == 3 ? argv[2] : NULL, *name = argv[at + 1];
    const char *file = name != NULL ? name : zkl_variable(environ, "ZOOCFG");
    bool starts = strncmp(argv[at], "start", 5) == 0 || strcmp(argv[at], "restart") == 0;
    zkl_setup_choose(&setup, directory, file);
    bool is_official = setup.kind == ZKL_SETUP_EXISTING || setup.kind == ZKL_SETUP_GENERATED;
    if (starts && is_official && may_leave_root && geteuid() == 0) {
        if (!leave_root()) return ZKL_EXIT_FAILED;
        zkl_setup_choose(&setup, directory, file); /* /conf may no longer be writable */
    }
    if (starts && !(check_named(&setup) && zkl_setup_prepare(&setup))) return ZKL_EXIT_USAGE;
    if (!starts && setup.kind == ZKL_SETUP_GENERATED) zkl_setup_find_generated(&setup);
    if (setup.kind != ZKL_SETUP_REPLACED) setenv("ZOOCFGDIR", setup.directory, 1);
    const char *logs = zkl_variable(environ, "ZOO_LOG_DIR");
    if (is_official && access(logs, W_OK) == 0) setenv("ZOO_LOG_DIR", logs, 0);
    if (setup.kind == ZKL_SETUP_EXISTING && name == NULL) /* java.env may set ZOOCFG */
        return zkl_zk_server_main(argc, argv);
    int status = zkl_zk_server_main(3, (char *[]) { argv[0], argv[at], setup.cfg, NULL });
    /* A refused file in /conf would override the corrected variables of the next start. */
    if (starts && status == ZKL_EXIT_USAGE && setup.kind == ZKL_SETUP_GENERATED &&
        strcmp(base_name(setup.cfg), "zoo.cfg") == 0) {
        unlink(setup.cfg);
    }
    return status;
}

int zkl_image_zk_server_main(int argc, char **argv)
{
    return run_zk_server(argc, argv, false);
}

/* --- the entry point ------------------------------------------------------------------------------- */

bool zkl_is_entrypoint(const char *name)
{
    return strcmp(base_name(name), "docker-entrypoint.sh") == 0;
}

static bool is_shell_command(const char *name)
{
    const char *dot = strrchr(name, '.');
    return strcmp(name, "sh") == 0 || strcmp(name, "bash") == 0 ||
           (dot != NULL && strcmp(dot, ".sh") == 0);
}

/* The command may edit zoo.cfg before it starts the server. */
static int run_shell_command(char **argv)
{
    struct zkl_setup setup;
    if (access("/bin/sh", X_OK) != 0) {
        zkl_complain("cannot run %s: this image has no shell; build one that has with `docker "
                     "build --target compat`",
                     argv[0]);
        return EXIT_NOT_FOUND;
    }
    zkl_setup_choose(&setup, NULL, zkl_variable(environ, "ZOOCFG"));
    zkl_setup_prepare(&setup); /* if that fails, so does a later start; a shell is still useful */
    execvp(argv[0], argv);
    zkl_complain("cannot run %s: %s", argv[0], strerror(errno));
    return EXIT_NOT_FOUND;
}

/* `words` follow `server`. Options such as --check mean that it serves no zoo.cfg. */
static bool prepare_server(char **words)
{
    zkl_setup_warn_unused();
    for (; *words != NULL && strncmp(*words, "--", 2) != 0; words++) {
        if (words[1] == NULL) return zkl_setup_keep_logs(*words);
    }
    return true;
}

int zkl_entrypoint_main(int argc, char **argv)
{
    char program[] = PROGRAM;
    const char *name = argc > 1 ? base_name(argv[1]) : "";
    if (!zkl_is_in_image()) return zkl_fail("%s runs only in the zklua image", argv[0]);
    if (zkl_is_entrypoint(name)) return zkl_entrypoint_main(argc - 1, argv + 1);
    if (zkl_is_zk_server(name)) return run_zk_server(argc - 1, argv + 1, true);
    if (strcmp(name, "zklua") == 0 || strcmp(name, "zkCli.sh") == 0) {
        argv++;
    } else if (is_shell_command(name)) {
        return run_shell_command(argv + 1);
    } else {
        argv[0] = program;
    }
    if (argv[1] != NULL && strcmp(argv[1], "server") == 0 && !prepare_server(argv + 2))
        return ZKL_EXIT_USAGE;
    execv(PROGRAM, argv);
    return zkl_fail("cannot run " PROGRAM ": %s", strerror(errno));
}
