/* Finds the directory of an Apache installation's scripts, for commands that are not started from it. */
#ifndef ZKLUA_MAIN_CONFIG_JVM_BIN_DIRECTORY_H
#define ZKLUA_MAIN_CONFIG_JVM_BIN_DIRECTORY_H

#include "main/config/zoo_cfg.h"

/* The directory with zkServer.sh or zkEnv.sh in the installation that `cfg_directory` is part of, as an
 * absolute path. false: there is none. */
bool zkl_bin_directory_beside(const char *cfg_directory, char bin[ZKL_ZOO_CFG_PATH_MAX]);

/* The best guess at what zkServer.sh would have in ZOOBINDIR: that variable, zkl_bin_directory_beside,
 * the directory of the zkServer.sh in PATH, or `bin` beside `cfg_directory`, which may be "". */
void zkl_bin_directory_infer(const char *cfg_directory, char bin[ZKL_ZOO_CFG_PATH_MAX]);

#endif
