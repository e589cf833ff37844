/* A member keeps its clients' connections while it may rejoin with the history that it has. The server
 * holds them (zkl_server_hold), and closes them after one tick. */
#ifndef ZKLUA_ENSEMBLE_HOLD_H
#define ZKLUA_ENSEMBLE_HOLD_H

#include "zklua/ensemble.h"

/* Stops serving when a role ends. */
void zkl_member_stop_serving(struct zkl_member *member);
/* Closes the held connections once it is known that the member will not rejoin that way. */
void zkl_member_check_hold(struct zkl_member *member);

#endif
