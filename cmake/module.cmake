# The module for one Lua and nothing else, as packages for a Lua want it. It needs
# neither libuv nor zlib, nor pkg-config.
zklua_module(binding core module/zklua "${BINDING_SOURCES}" "${ZKLUA_MODULE_FOR}")
target_link_libraries(binding PRIVATE zklua_platform)
if(NOT ZKLUA_INSTALL)
  return()
endif()
set(ZKLUA_MODULE_FOLDER lib/lua CACHE STRING "Install directory for the C module (in its zklua/ subdirectory)")
set(ZKLUA_MODULE_LUA_FOLDER share/lua CACHE STRING "For its Lua files")
install(TARGETS binding LIBRARY DESTINATION ${ZKLUA_MODULE_FOLDER}/zklua)
install(DIRECTORY lua/zklua DESTINATION ${ZKLUA_MODULE_LUA_FOLDER} ${ZKLUA_LUA_FILES})
if(EXISTS ${ZKLUA_MODULE_FOR}/luajit.h) # that of nginx
  install(DIRECTORY lua/resty scripts/nginx/apisix DESTINATION ${ZKLUA_MODULE_LUA_FOLDER} ${ZKLUA_LUA_FILES})
endif()
install(CODE "
  include(\"${PROJECT_SOURCE_DIR}/cmake/lua_paths.cmake\")
  zklua_print_lua_paths(\"a Lua that does not search this prefix\" \"\" \"\"
    \"${ZKLUA_MODULE_LUA_FOLDER}\" \"${ZKLUA_MODULE_FOLDER}\")")
