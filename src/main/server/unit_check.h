/* Refuses a systemd unit that would lose the server's data or its password. */
#ifndef ZKLUA_MAIN_SERVER_UNIT_CHECK_H
#define ZKLUA_MAIN_SERVER_UNIT_CHECK_H

#include "main/server/plan.h"

/* The data directories need not exist. false: the error was printed. */
bool zkl_unit_check(const struct zkl_plan *plan);

#endif
