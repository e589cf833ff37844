--- A resolver for LD_PRELOAD, so that tests of DNS send nothing to a name server.
---
--- "localhost." is known everywhere. "gone..." prints "resolving NAME" to standard error and is never answered.
--- "both" has an unreachable IPv6 address in front of its IPv4 one.
--- A name that ends in ".test" has the addresses in the file of that name in $TEST_NAMES, or none. If the file
--- starts with "delay MILLISECONDS", the lookup takes that long. The word "servfail" is a temporary failure.
local write = require("support.file").write

local SOURCE = [[
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **found)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) =
        dlsym(RTLD_NEXT, "getaddrinfo");
    if (host != NULL && strcmp(host, "localhost.") == 0) host = "localhost";
    if (host != NULL && strncmp(host, "gone", 4) == 0) {
        dprintf(2, "resolving %s\n", host);
        for (;;) pause();
    }
    if (host != NULL && strlen(host) > 5 && strcmp(host + strlen(host) - 5, ".test") == 0) {
        char text[4096];
        snprintf(text, sizeof text, "%s/%s", getenv("TEST_NAMES"), host);
        FILE *file = fopen(text, "r");
        if (file == NULL) return EAI_NONAME;
        unsigned delay;
        if (fscanf(file, "delay %u", &delay) == 1) usleep(1000 * delay);
        struct addrinfo **next = found;
        while (fscanf(file, "%100s", text) == 1 && real(text, port, hints, next) == 0) next = &(*next)->ai_next;
        fclose(file);
        if (strcmp(text, "servfail") == 0) return EAI_AGAIN;
        return next != found ? 0 : EAI_NONAME;
    }
    if (host == NULL || strcmp(host, "both") != 0) return real(host, port, hints, found);
    int status = real("ff0e::1", port, hints, found);
    return status != 0 ? status : real("127.0.0.1", port, hints, &(*found)->ai_next);
}
]]

--- Builds the library and returns its file name.
---@param library string  the file name without ".so"
---@return string
return function(library)
  write(library .. ".c", SOURCE)
  assert(os.execute(("unset LD_PRELOAD; cc -shared -fPIC -o '%s.so' '%s.c'"):format(library, library)))
  return library .. ".so"
end
