/* Warnings about a systemd unit that loses the server's data or its password. */
#ifndef ZKLUA_MAIN_UNIT_WARNINGS_H
#define ZKLUA_MAIN_UNIT_WARNINGS_H

#include "main/server/plan.h"

/* Call it once the data directories exist. */
void zkl_unit_warnings_log(const struct zkl_plan *plan);

#endif
