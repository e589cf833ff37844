/* What the files of the server's parts share. */
#ifndef ZKLUA_SERVER_TESTING_H
#define ZKLUA_SERVER_TESTING_H

#include <lauxlib.h>
#include <lua.h>
#include <stddef.h>
#include <stdint.h>

#include "zklua/server.h"

/* OpenSSL's, in the shape of zkl_crypto. */
void zkl_testing_sha1(void *context, const uint8_t *bytes, size_t size, uint8_t hash[20]);
int zkl_testing_server_bench(lua_State *L);
extern const luaL_Reg zkl_testing_learned_methods[];  /* server_learned.c */
extern const luaL_Reg zkl_testing_login_methods[];    /* server_logins.c */
extern const luaL_Reg zkl_testing_ensemble_methods[]; /* server_ensemble.c */
extern const luaL_Reg zkl_testing_told_methods[];     /* server_told.c */

/* The server of argument 1, and the time of its calls unless `clock` is NULL. */
struct zkl_server *zkl_testing_to_server(lua_State *L, struct zkl_clock *clock);
/* Its connection with the number that is argument 2. */
struct zkl_connection *zkl_testing_to_connection(lua_State *L);
/* "OK", "NOMEM" ...; returns 1. */
int zkl_testing_push_status(lua_State *L, int status);
/* Random bytes of a struct zkl_random, in the shape of zkl_crypto. */
void zkl_testing_seeded_bytes(void *random, uint8_t *bytes, size_t size);

#endif
