# zklua: core archive, Lua modules for Lua 5.4 and LuaJIT, the zklua executable, tests.
cmake_minimum_required(VERSION 4.4)
# project() gives CMAKE_C_FLAGS_RELEASE a default, which cmake/build_type.cmake must tell from the user's value.
get_property(release_flags_help CACHE CMAKE_C_FLAGS_RELEASE PROPERTY HELPSTRING)
if(release_flags_help AND NOT release_flags_help MATCHES "^Flags used by") # -D replaces that text
  set(ZKLUA_RELEASE_FLAGS_GIVEN ON CACHE INTERNAL "")
endif()
project(zklua VERSION 2.0.0 LANGUAGES C)

if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "zklua needs GCC 16 or later, but ${CMAKE_C_COMPILER} is GCC ${CMAKE_C_COMPILER_VERSION}. "
    "Install it (see docs/getting-started/install.md) or name it in CC, and delete ${CMAKE_BINARY_DIR}.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  include(cmake/build_type.cmake)
endif()

# Inside another project, the default is libzklua alone, without install rules.
set(library_only ON)
if(PROJECT_IS_TOP_LEVEL OR ZKLUA_EXECUTABLE OR ZKLUA_MODULE_FOR)
  set(library_only OFF)
endif()
option(ZKLUA_C_LIBRARY_ONLY "Build only libzklua, which needs no other library" ${library_only})
option(ZKLUA_INSTALL "Generate install rules" ${PROJECT_IS_TOP_LEVEL})

# For those who package it: what they have may be called or lie elsewhere.
set(ZKLUA_LUA "" CACHE STRING "pkg-config name of Lua 5.4 (default: lua5.4, lua-5.4, lua54 or lua)")
set(ZKLUA_LUAJIT luajit CACHE STRING "pkg-config name of LuaJIT; leave empty to skip the LuaJIT module")
set(ZKLUA_MODULE_FOR "" CACHE PATH "Directory of Lua headers: build only the module for that Lua")
if(ZKLUA_C_LIBRARY_ONLY)
  message(STATUS "zklua: building only libzklua (ZKLUA_C_LIBRARY_ONLY)")
  foreach(setting ZKLUA_EXECUTABLE ZKLUA_TESTS ZKLUA_MODULE_FOR ZKLUA_BENCH ZKLUA_FUZZ)
    if(${setting})
      message(WARNING "${setting}=${${setting}} is ignored, because ZKLUA_C_LIBRARY_ONLY is on. Turn one of them off.")
    endif()
  endforeach()
  set(ZKLUA_EXECUTABLE OFF)
else()
  option(ZKLUA_EXECUTABLE "Build the zklua executable, which requires libuv and zlib" ON)
endif()
option(ZKLUA_STATIC "Link dependencies statically where static libraries exist" ON)
option(ZKLUA_DEVELOPER "Treat warnings as errors, and load Lua files from the source tree" OFF)
option(ZKLUA_ALLOW_WARNINGS "Do not treat warnings as errors, even with ZKLUA_DEVELOPER" OFF)

option(ZKLUA_SANITIZE "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(ZKLUA_SANITIZE_THREADS "ThreadSanitizer, which cannot be combined with ZKLUA_SANITIZE" OFF)
option(ZKLUA_TESTS "Include the module that gives tests access to C internals in the default build" OFF)
if(PROJECT_IS_TOP_LEVEL)
  include(cmake/ctest.cmake)
endif()

include(cmake/linker.cmake)
include(cmake/sources.cmake)

add_library(zklua_options INTERFACE)
# Strict aliasing: GCC can take the head of a list for unchanged in a loop that takes elements off.
target_compile_options(zklua_options INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wshadow -fno-strict-aliasing
  -ffunction-sections -fdata-sections
  $<$<AND:$<BOOL:${ZKLUA_DEVELOPER}>,$<NOT:$<BOOL:${ZKLUA_ALLOW_WARNINGS}>>>:-Werror>)
# A mistake in what reads bytes of others ends the process, then, and does nothing worse. Who packages it
# sets no build type, and has such options of his own.
target_compile_options(zklua_options INTERFACE
  $<$<CONFIG:Release>:-fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2>)
if(ZKLUA_SANITIZE)
  target_compile_options(zklua_options INTERFACE
    -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
  target_link_options(zklua_options INTERFACE -fsanitize=address,undefined)
endif()
if(ZKLUA_SANITIZE_THREADS)
  target_compile_options(zklua_options INTERFACE -fsanitize=thread)
  target_link_options(zklua_options INTERFACE -fsanitize=thread)
endif()

# The cores: no I/O, no clock, no allocator of their own. That of a client is a library, too.
add_library(zklua_client OBJECT ${CLIENT_SOURCES})
target_include_directories(zklua_client PRIVATE src/include src)
target_link_libraries(zklua_client PRIVATE zklua_options)
if(ZKLUA_C_LIBRARY_ONLY)
  include(cmake/client.cmake)
  include(cmake/install.cmake)
  return()
endif()

include(cmake/libraries.cmake)
add_library(zklua_core STATIC $<TARGET_OBJECTS:zklua_client> ${SERVER_SOURCES})
target_include_directories(zklua_core PUBLIC src/include PRIVATE src)
target_link_libraries(zklua_core PRIVATE zklua_options PUBLIC zklua::deflate)

# The part of the binding that includes no Lua header is compiled once for all Lua versions.
add_library(zklua_platform OBJECT ${PLATFORM_SOURCES})
target_include_directories(zklua_platform PRIVATE src src/include)
target_link_libraries(zklua_platform PRIVATE zklua_options zklua::crypto)

# A Lua module leaves Lua's own symbols to its host, so that one process has one VM.
function(zklua_module target output directory sources includes)
  add_library(${target} MODULE ${sources})
  target_include_directories(${target} PRIVATE src)
  target_include_directories(${target} SYSTEM PRIVATE ${includes})
  target_compile_definitions(${target} PRIVATE ZKLUA_VERSION="${PROJECT_VERSION}")
  target_link_libraries(${target} PRIVATE zklua_core zklua_options zklua::crypto ${CMAKE_DL_LIBS})
  zklua_link_module(${target})
  set_target_properties(${target} PROPERTIES PREFIX "" OUTPUT_NAME ${output}
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/${directory})
endfunction()

# All Lua files but those of the executable.
set(ZKLUA_LUA_FILES FILES_MATCHING PATTERN "*.lua" PATTERN lua/zklua/cli EXCLUDE)
if(ZKLUA_MODULE_FOR)
  include(cmake/module.cmake)
  return()
endif()

# The Lua 5.4 module and the executable share these objects.
add_library(zklua_binding OBJECT ${BINDING_SOURCES})
target_include_directories(zklua_binding PRIVATE src src/include)
target_include_directories(zklua_binding SYSTEM PRIVATE ${LUA_INCLUDE_DIRS})
target_compile_definitions(zklua_binding PRIVATE ZKLUA_VERSION="${PROJECT_VERSION}")
target_link_libraries(zklua_binding PRIVATE zklua_options zklua::crypto zklua::deflate)
zklua_module(binding_lua core lua5.4/zklua $<TARGET_OBJECTS:zklua_binding> "${LUA_INCLUDE_DIRS}")
target_link_libraries(binding_lua PRIVATE zklua_platform)
if(LUAJIT_FOUND)
  zklua_module(binding_luajit core luajit/zklua "${BINDING_SOURCES}" "${LUAJIT_INCLUDE_DIRS}")
  target_link_libraries(binding_luajit PRIVATE zklua_platform)
endif()
include(cmake/licences.cmake)
set(MODULE_LICENCES ${PROJECT_BINARY_DIR}/foreign/modules/licences.txt)
zklua_licences(${MODULE_LICENCES} unused "OpenSSL and libdeflate" libssl-dev libdeflate-dev)
include(cmake/client.cmake)
if(ZKLUA_EXECUTABLE)
  include(cmake/executable.cmake)
  # What `cmake --install` needs, whatever else the default build has.
  add_custom_target(zklua_product)
  add_dependencies(zklua_product zklua binding_lua zklua_static zklua_shared)
  if(LUAJIT_FOUND)
    add_dependencies(zklua_product binding_luajit)
  endif()
endif()
if(ZKLUA_TESTS OR (ZKLUA_EXECUTABLE AND PROJECT_IS_TOP_LEVEL))
  include(cmake/test_module.cmake)
endif()
include(cmake/install.cmake)

option(ZKLUA_BENCH "Build the benchmarks in bench/" OFF)
if(ZKLUA_BENCH)
  add_subdirectory(bench)
endif()

option(ZKLUA_FUZZ "Fuzz targets (needs clang)" OFF)
if(ZKLUA_FUZZ)
  include(cmake/fuzz.cmake)
endif()
