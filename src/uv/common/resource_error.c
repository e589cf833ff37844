/* See resource_error.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/common/resource_error.h"

#include <uv.h>

#include "base/remedies.h"

const char *zkl_resource_error(int status)
{
    switch (status) {
    case UV_EAGAIN: /* pthread_create has this one error for all of these causes */
        return "the system refused a new thread; check the limits on processes (ulimit -u, a "
               "container's pids limit, systemd's TasksMax) and on address space (ulimit -v)";
    case UV_EMFILE:
        return "too many open files; " ZKL_EMFILE_REMEDY;
    case UV_ENFILE:
        return "too many open files on this host; " ZKL_ENFILE_REMEDY;
    default:
        return uv_strerror(status);
    }
}
