/* The values that zklua limits, widens or drops, which `zklua preflight` reports as `differs`.
 * They have no influence on a start.
 *
 * If the server should print a note too, call zkl_cfg_conclude instead of adding a row. A difference
 * that depends on the key stores, the data or the host belongs in lua/zklua/cli/verbs/ensemble/preflight. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_DIFFERENCES_H
#define ZKLUA_MAIN_CONFIG_CFG_DIFFERENCES_H

#include "main/config/cfg_settings.h"

/* Returns the differences that the value of the entry can cause, as a set of bits. */
uint32_t zkl_cfg_possible_differences(const struct zkl_cfg_entry *entry);

/* Describes the first of those differences that has an effect on this server, or returns NULL.
 * `name` is that of the setting. Call it when `cfg` is complete, including own_id. */
const char *zkl_cfg_difference(const struct zkl_zoo_cfg *cfg, const char *name, uint32_t possible);

#endif
