/* Advice for `zklua server start` and the other commands that belong to zkServer.sh. */
#ifndef ZKLUA_MAIN_SERVER_SCRIPT_COMMANDS_H
#define ZKLUA_MAIN_SERVER_SCRIPT_COMMANDS_H

#include <stdbool.h>

/* If `word` is such a command and names no file, prints what to run instead and returns true. */
bool zkl_reject_script_command(const char *word);

#endif
