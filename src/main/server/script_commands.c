/* See script_commands.h. */
#define _POSIX_C_SOURCE 200809L

#include "main/server/script_commands.h"

#include <string.h>
#include <sys/stat.h>

#include "main/server/errors.h"

#define FOREGROUND                                                                                 \
    "run `zklua server --data DIR` or `zklua server ZOO.CFG`, which stays in the foreground"

static const struct {
    const char *word;
    const char *advice;
} commands[] = {
    { "start", FOREGROUND "; for the background, install zklua and use its `zkServer.sh start` "
                          "or its systemd service" },
    { "start-foreground", FOREGROUND },
    { "stop", "press Ctrl-C or send the server SIGTERM; if zkServer.sh started it, use "
              "`zkServer.sh stop`" },
    { "restart", "stop the server with Ctrl-C or SIGTERM and run it again; if zkServer.sh started "
                 "it, use `zkServer.sh restart`" },
    { "status", "run `zklua -s HOST:PORT status`" },
};

bool zkl_reject_script_command(const char *word)
{
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        struct stat about;
        if (strcmp(word, commands[i].word) != 0) continue;
        if (stat(word, &about) == 0 && !S_ISDIR(about.st_mode)) return false;
        zkl_misused("zklua server has no command '%s': %s", word, commands[i].advice);
        return true;
    }
    return false;
}
