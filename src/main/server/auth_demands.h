/* Keeps a server from starting with less authentication than its data directory was served with.
 *
 * A demand is a setting that requires authentication. One from JVM flags or the environment is lost
 * without an edit when the server is started in another way, so it holds until a start turns it off
 * explicitly. One from a zoo.cfg holds for as long as that file has it and names this directory. One
 * from an option lapses when a start omits the option. */
#ifndef ZKLUA_MAIN_SERVER_AUTH_DEMANDS_H
#define ZKLUA_MAIN_SERVER_AUTH_DEMANDS_H

#include "main/server/auth_record.h"
#include "main/server/plan.h"

/* From the least to the most serious. */
enum zkl_auth_verdict {
    ZKL_AUTH_MET,    /* each recorded demand is met, does not apply, or is turned off explicitly */
    ZKL_AUTH_LAPSED, /* a recorded demand was removed from its zoo.cfg or from the options */
    ZKL_AUTH_REFUSED /* the error was printed */
};

/* Compares the plan with the record in its data directory. Writes nothing. */
enum zkl_auth_verdict zkl_auth_demands_check(const struct zkl_plan *plan);

/* Adds the plan's demands to the record. Call it with the directory locked, before the directory
 * counts as served (directory.h). */
void zkl_auth_demands_add(const struct zkl_plan *plan);

/* Once the start has succeeded: also removes the demands that the plan drops. `warnings` gets a line
 * for each, for the server log. */
enum { ZKL_AUTH_WARNINGS_SIZE = 4096 };
void zkl_auth_demands_settle(const struct zkl_plan *plan, char warnings[ZKL_AUTH_WARNINGS_SIZE]);

#endif
