/* Keeps the values of JVM properties that may be secret out of command lines. `zkServer.sh print-cmd`
 * writes ZKL_CFG_HIDDEN for such a value, and `zklua server` looks it up where zkServer.sh found it. */
#ifndef ZKLUA_MAIN_CONFIG_JVM_HIDDEN_VALUES_H
#define ZKLUA_MAIN_CONFIG_JVM_HIDDEN_VALUES_H

#include "main/config/jvm/installation.h"

/* The property that names the directory of the environment files, unless they are beside zoo.cfg. */
#define ZKL_JVM_ENV_DIRECTORY "zklua.envDir"

/* Whether the value may be printed. */
bool zkl_jvm_is_value_public(const struct zkl_jvm_property *property);

/* The value that a printed command needs for ZKL_JVM_ENV_DIRECTORY, or NULL. */
const char *zkl_jvm_hidden_directory(const struct zkl_installation *installation,
                                     char buffer[ZKL_ZOO_CFG_PATH_MAX]);

/* Gives each hidden property that the server reads its value from the variables of zkServer.sh and the
 * environment files beside `cfg_name` or in ZKL_JVM_ENV_DIRECTORY. false: see flags->error. */
bool zkl_jvm_resolve_hidden(struct zkl_jvm_flags *flags, const char *cfg_name);

/* Overwrites a password in an argument of this process, which other users can read. */
void zkl_jvm_hide_argument(char *word);

#endif
