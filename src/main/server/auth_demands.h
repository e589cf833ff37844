/* Keeps a server from starting with less authentication than its data directory was served with.
 *
 * A demand is a setting that requires authentication. A start without a recorded demand is refused,
 * unless it has the setting that turns the demand off, or the record was removed. */
#ifndef ZKLUA_MAIN_SERVER_AUTH_DEMANDS_H
#define ZKLUA_MAIN_SERVER_AUTH_DEMANDS_H

#include "main/server/auth_record.h"
#include "main/server/plan.h"

/* Returns the key of the demand with this index; NULL after the last. */
const char *zkl_auth_demand_key(size_t index);

/* Whether setting `key` would require authentication that the plan does not, on a port that it serves. */
bool zkl_auth_demand_is_unmet(const struct zkl_plan *plan, const char *key);

/* Whether every client has to authenticate. */
bool zkl_auth_is_required(const struct zkl_plan *plan);

/* Compares the plan with the record in its data directory. Writes nothing. false: the start is refused,
 * and the error was printed. */
bool zkl_auth_demands_check(const struct zkl_plan *plan);

/* Adds the plan's demands to the record. Call it with the directory locked, before the directory
 * counts as served (directory.h). */
void zkl_auth_demands_add(const struct zkl_plan *plan);

/* Once the start has succeeded: also removes the demands that the plan drops. `warnings` gets a line
 * for each, for the server log. */
enum { ZKL_AUTH_WARNINGS_SIZE = 4096 };
void zkl_auth_demands_settle(const struct zkl_plan *plan, char warnings[ZKL_AUTH_WARNINGS_SIZE]);

#endif
