/* The environment variables of Docker's official zookeeper image. `env` is an array like environ.
 * An empty variable counts as unset. Nothing here touches a file, and no message has a value. */
#ifndef ZKLUA_MAIN_CONTAINER_VARIABLES_H
#define ZKLUA_MAIN_CONTAINER_VARIABLES_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define ZKL_VARIABLE_SIZE_MAX (128 * 1024) /* bytes in one value; Linux has the same limit */
#define ZKL_ID_FROM_NAME "ZKLUA_ID_FROM_NAME"
#define ZKL_GENERATED_HEADER "# Written by the zklua image from its environment variables.\n"

/* The value, else its default, else NULL. */
const char *zkl_variable(char *const *env, const char *name);
/* Whether any variable of the official image is set. */
bool zkl_variables_are_used(char *const *env);

/* Writes a zoo.cfg; without dataLogDir unless `logs_apart`. Returns NULL, or what is wrong. */
const char *zkl_variables_write_cfg(char *const *env, bool logs_apart, FILE *out);
/* The server id from ZOO_MY_ID or ZKL_ID_FROM_NAME, else -1. Returns NULL, or what is wrong. */
const char *zkl_variables_id(char *const *env, int64_t *id);

/* `is_fatal`: a server that starts without this variable is open to all, or has other members. */
typedef void zkl_ignored_fn(void *user, const char *name, const char *advice, bool is_fatal);
/* Reports each variable of the official image whose settings are not in the zoo.cfg `text`. */
void zkl_variables_compare(char *const *env, const char *text, zkl_ignored_fn *report, void *user);
/* Reports each variable that only another ZooKeeper image reads. */
void zkl_variables_find_foreign(char *const *env, zkl_ignored_fn *report, void *user);

#endif
