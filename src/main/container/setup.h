/* Chooses the zoo.cfg of a server in the image. docs/operating/containers.md has the rules. */
#ifndef ZKLUA_MAIN_CONTAINER_SETUP_H
#define ZKLUA_MAIN_CONTAINER_SETUP_H

#include <limits.h>

#define ZKL_IMAGE_CFG "/etc/zookeeper/zoo.cfg"
/* A copy of the image's own ZKL_IMAGE_CFG. Only the image has it. */
#define ZKL_IMAGE_CFG_COPY "/usr/share/zklua/image.cfg"

enum zkl_setup_kind {
    ZKL_SETUP_BUILT_IN, /* nothing is configured: the image's own ZKL_IMAGE_CFG */
    ZKL_SETUP_REPLACED, /* another file is mounted there */
    ZKL_SETUP_EXISTING, /* any other file */
    ZKL_SETUP_GENERATED /* from the variables, at every start */
};

struct zkl_setup {
    enum zkl_setup_kind kind;
    char directory[PATH_MAX]; /* /conf */
    char cfg[2 * PATH_MAX];
};

/* `directory` and `name` are what zkServer.sh is given, also by ZOOCFG, or NULL. Changes nothing. */
void zkl_setup_choose(struct zkl_setup *setup, const char *directory, const char *name);
/* For a command that starts no server: the file that the running server, which may be of another
 * user, has generated; the image's own if there is none. */
void zkl_setup_find_generated(struct zkl_setup *setup);

#endif
