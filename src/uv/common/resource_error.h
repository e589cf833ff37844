/* Describes a failure to create a thread, an event loop or a descriptor. */
#ifndef ZKLUA_UV_RESOURCE_ERROR_H
#define ZKLUA_UV_RESOURCE_ERROR_H

/* Returns the text for libuv's error `status`, with the limit to check if there is one. */
const char *zkl_resource_error(int status);

#endif
