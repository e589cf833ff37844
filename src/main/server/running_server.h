/* For `zklua server --check-restart`: puts this process in the place of a running server. */
#ifndef ZKLUA_MAIN_SERVER_RUNNING_SERVER_H
#define ZKLUA_MAIN_SERVER_RUNNING_SERVER_H

/* Takes the environment, mounts, root and working directory, user and groups of the process `pid`, for
 * good. Needs root, and a process with one thread. Returns the server's arguments, which begin with
 * "server" and are never freed. NULL: the error was printed. */
char **zkl_running_server_adopt(const char *pid, int *argc);

#endif
