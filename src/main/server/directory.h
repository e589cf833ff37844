/* The commands that read a data directory. */
#ifndef ZKLUA_MAIN_DIRECTORY_H
#define ZKLUA_MAIN_DIRECTORY_H

#include "main/config/zoo_cfg.h"
#include "store/store.h"

/* `zklua server --check DIR`, `--salvage DIR OUT`; DIR may be a zoo.cfg. */
int zkl_directory_check(const char *name);
int zkl_directory_salvage(const char *name, const char *out);

/* Whether a zklua server has run on this data directory. */
bool zkl_directory_was_served(const char *data);

/* What every command about a directory begins with: where that is, and whether it is all of it. */
struct zkl_directory {
    struct zkl_store_options options; /* points into the two below */
    char data[ZKL_ZOO_CFG_PATH_MAX];
    char log[ZKL_ZOO_CFG_PATH_MAX]; /* "": the same */
    char dynamic_file[ZKL_ZOO_CFG_PATH_MAX]; /* "": none */
    bool enforces_quotas;                    /* a server without a zoo.cfg does */
    char other_keys[1024]; /* "tickTime, jute.maxbuffer": the settings that describe the server */
};
/* `name` is a directory, or a zoo.cfg that names it. An exit status; it was said what is wrong. */
int zkl_directory_find(struct zkl_directory *directory, const char *name);
/* A server to read a directory into, NULL: no memory, and it was said. */
struct zkl_server *zkl_directory_server(const struct zkl_directory *directory);

#endif
