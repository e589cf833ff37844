# The zklua executable: Lua 5.4, the binding, the Lua files and the server, in one file.

# The server's files, and its disk.
file(GLOB STORE_SOURCES CONFIGURE_DEPENDS src/store/*.c)
add_library(zklua_store STATIC ${STORE_SOURCES})
target_include_directories(zklua_store PRIVATE src)
target_link_libraries(zklua_store PUBLIC zklua_core PRIVATE zklua_options zklua::zlib ${CMAKE_DL_LIBS})

# The HTTP request parser, on llhttp.
file(GLOB HTTP_SOURCES CONFIGURE_DEPENDS src/http/*.c)
add_library(zklua_http STATIC ${HTTP_SOURCES})
target_include_directories(zklua_http PRIVATE src)
target_link_libraries(zklua_http PUBLIC zklua_core llhttp PRIVATE zklua_options)

# The server's driver on libuv, beside the files that it keeps (zklua_store).
file(GLOB_RECURSE UV_SOURCES CONFIGURE_DEPENDS src/uv/*.c)
add_library(zklua_uv STATIC ${UV_SOURCES})
target_include_directories(zklua_uv PRIVATE src)
target_link_libraries(zklua_uv PUBLIC zklua_store zklua_http zklua_core zklua::uv
  PRIVATE zklua_options)

# All Lua files, compiled by the Lua that is linked, and what `zklua page` gives to browsers.
include(cmake/foreign.cmake)
file(GLOB_RECURSE LUA_FILES CONFIGURE_DEPENDS lua/zklua/*.lua page/* ${FOREIGN}/*)
set(DECLARATIONS zklua.lua resty.lua sim.lua) # for `zklua help c:lock`
list(TRANSFORM DECLARATIONS PREPEND ${PROJECT_SOURCE_DIR}/lua/library/)
set(EMBEDDED ${PROJECT_BINARY_DIR}/library_files.c)
add_custom_command(OUTPUT ${EMBEDDED}
  COMMAND ${ZKLUA_INTERPRETER} cmake/embed.lua ${EMBEDDED} $<$<BOOL:${ZKLUA_DEVELOPER}>:--dated>
    ${PROJECT_SOURCE_DIR}/lua/zklua ${DECLARATIONS} ${ZKLUA_ARGPARSE} ${PROJECT_SOURCE_DIR}/page ${FOREIGN}
  DEPENDS cmake/embed.lua ${LUA_FILES} ${DECLARATIONS} ${ZKLUA_ARGPARSE}
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} VERBATIM COMMAND_EXPAND_LISTS)

file(GLOB_RECURSE MAIN_SOURCES CONFIGURE_DEPENDS src/main/*.c)
add_executable(zklua ${MAIN_SOURCES} ${EMBEDDED})
target_include_directories(zklua PRIVATE src)
target_include_directories(zklua SYSTEM PRIVATE ${LUA_INCLUDE_DIRS})
string(TIMESTAMP now "%m/%d/%Y %H:%M GMT" UTC)
set(ZKLUA_BUILT "${now}" CACHE STRING "Build time that srvr reports")
target_compile_definitions(zklua PRIVATE ZKLUA_VERSION="${PROJECT_VERSION}"
  ZKLUA_BUILT="${ZKLUA_BUILT}")
set_source_files_properties(src/main/modules/http.c PROPERTIES COMPILE_DEFINITIONS "ZKLUA_PACKAGES=${ZKLUA_PACKAGES}")
if(ZKLUA_DEVELOPER)
  file(REAL_PATH ${PROJECT_BINARY_DIR} build_tree)
  target_compile_definitions(zklua PRIVATE ZKLUA_BUILD_TREE="${build_tree}"
    ZKLUA_SOURCE_TREE="${PROJECT_SOURCE_DIR}")
endif()
target_link_libraries(zklua PRIVATE zklua_binding zklua_platform zklua_uv zklua_core zklua_options
  zklua::luv zklua::cjson zklua::lua zklua::crypto zklua::zlib zklua::utf8proc)
zklua_link_executable(zklua)
if(ZKLUA_SANITIZE_THREADS)
  target_sources(zklua PRIVATE tests/support/threads/visible_close.c)
  target_link_options(zklua PRIVATE -Wl,--wrap=syscall)
endif()
