/* Which settings hold secrets. `name` is a key of zoo.cfg or a JVM property, with or without prefix. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_SECRETS_H
#define ZKLUA_MAIN_CONFIG_CFG_SECRETS_H

#include <stdbool.h>

#include "main/config/cfg_redact.h"

/* Whether ZooKeeper reads the value as a password, or as a hash against which passwords can be tried. */
bool zkl_cfg_is_password(const char *name);

/* Whether the value must not be shown. This includes the secrets of other Java libraries. */
bool zkl_cfg_may_be_secret(const char *name);

enum { ZKL_CFG_SHOWN_NAME_SIZE = 128 };

/* Where a name stands. Zero is the first line of a file. */
struct zkl_cfg_position {
    bool is_in_jvm;
    bool follows_secret, follows_empty_secret;
};

/* Returns `name` if it may be printed. A missing '=' or a wrapped line turns a password into a name, so
 * otherwise returns `shown`: the key with which the name begins, if any, and ZKL_CFG_HIDDEN.
 * Advances `position` to the next setting. */
const char *zkl_cfg_shown_name(struct zkl_cfg_position *position, const char *name,
                               const char *value, char shown[ZKL_CFG_SHOWN_NAME_SIZE]);

/* The same for the JVM option in `word`, which is named up to its '='. The result is in `shown`. */
const char *zkl_cfg_shown_option(const char *word, char shown[ZKL_CFG_SHOWN_NAME_SIZE]);

enum { ZKL_CFG_REASON_SIZE = 384 };

/* Writes why a message has ZKL_CFG_HIDDEN in place of `hidden`, with the known keys in that text. */
void zkl_cfg_explain_hidden(const char *hidden, char reason[ZKL_CFG_REASON_SIZE]);

#endif
