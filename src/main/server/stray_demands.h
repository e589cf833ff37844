/* Finds a demand for authentication (auth_demands.h) that is written where it has no effect: inside the
 * value of another setting, as after a wrong separator, or in a ZOO_ variable that is not applied. */
#ifndef ZKLUA_MAIN_SERVER_STRAY_DEMANDS_H
#define ZKLUA_MAIN_SERVER_STRAY_DEMANDS_H

#include "main/config/jvm/jvm_flags.h"
#include "main/server/plan.h"

/* `applied` may be NULL. false: the plan does not meet such a demand; the error was printed. */
bool zkl_stray_demands_check(const struct zkl_plan *plan, const struct zkl_jvm_flags *applied);

#endif
