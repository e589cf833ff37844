/* See myid.h. */
#define _GNU_SOURCE /* environ */

#include "main/container/myid.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "main/container/files.h"
#include "main/container/variables.h"
#include "main/server/errors.h"

bool zkl_setup_settle_myid(const char *data, int64_t id, bool has_default)
{
    char name[ZKL_SETUP_PATH_SIZE], line[32];
    snprintf(name, sizeof name, "%s/myid", data);
    snprintf(line, sizeof line, "%lld\n", id >= 0 ? (long long)id : 1);
    struct stat about;
    if (stat(name, &about) != 0)
        return (id < 0 && !has_default) || zkl_setup_write_text(name, line, 0644);
    /* Docker leaves an empty file in a volume where a file was mounted. */
    if (S_ISREG(about.st_mode) && about.st_size == 0 && id >= 0)
        return zkl_setup_write_text(name, line, 0644);
    char *text = zkl_setup_read_text(name);
    bool differs = id >= 0 && text != NULL &&
                   strtoll(text + strcspn(text, "0123456789"), NULL, 10) != id;
    free(text);
    if (differs && zkl_variable(environ, ZKL_ID_FROM_NAME) != NULL) {
        return zkl_complain("%s is not %lld, the id of this pod: attach the pod's own volume", name,
                            (long long)id);
    }
    if (differs) zkl_complain("note: ZOO_MY_ID is ignored: %s exists, and has another id", name);
    return true;
}
