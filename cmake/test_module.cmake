# The target `testing`: the Lua module zklua_testing, which gives tests access to C internals. Without ZKLUA_TESTS it
# is not part of the default build, and ctest and busted build it when they start.
file(GLOB TESTING_SOURCES CONFIGURE_DEPENDS tests/binding/*.c)
list(APPEND TESTING_SOURCES src/uv/disk/durable.c src/uv/disk/standby.c src/uv/disk/tidier.c src/uv/common/worker.c
  src/uv/disk/job_timer.c src/uv/disk/marker.c src/uv/disk/usage.c src/uv/disk/health.c
  src/uv/status/turn_times.c)

# The module shares its libuv with luv. The executable's other static libraries may have been compiled without -fPIC,
# so their shared versions come first on the linker's command line.
find_library(ZKLUA_SHARED_UV uv HINTS ${ZKLUA_PC_uv_LIBDIR})
set(TESTING_LIBRARIES zklua::uv)
if(ZKLUA_SHARED_UV)
  set(TESTING_LIBRARIES ${ZKLUA_SHARED_UV})
endif()
foreach(library ${ZKLUA_LIBRARY_zlib} ${ZKLUA_LIBRARY_llhttp})
  string(REGEX REPLACE "\\.a$" ".so" library ${library})
  if(EXISTS ${library})
    list(APPEND TESTING_LIBRARIES ${library})
  endif()
endforeach()
add_custom_target(testing)

function(zklua_test_module target directory includes)
  zklua_module(${target} zklua_testing ${directory} "${TESTING_SOURCES}" "${includes}")
  target_link_libraries(${target} PRIVATE zklua_store zklua_http ${TESTING_LIBRARIES} zklua::zlib)
  target_include_directories(${target} PRIVATE tests)
  target_include_directories(${target} SYSTEM PRIVATE $<TARGET_PROPERTY:zklua::uv,INTERFACE_INCLUDE_DIRECTORIES>)
  # The commands need the executable's module zklua.text, also when a test runs them in a stock Lua.
  zklua_module(${target}_text text ${directory}/zklua src/main/modules/text.c "${includes}")
  target_link_libraries(${target}_text PRIVATE zklua::utf8proc)
  add_dependencies(${target} ${target}_text)
  if(NOT ZKLUA_TESTS)
    set_target_properties(${target} ${target}_text PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
  add_dependencies(testing ${target})
endfunction()

zklua_test_module(testing_lua lua5.4 "${LUA_INCLUDE_DIRS}")
if(LUAJIT_FOUND AND NOT ZKLUA_SANITIZE) # specs run with sanitizers on Lua 5.4 only
  zklua_test_module(testing_luajit luajit "${LUAJIT_INCLUDE_DIRS}")
endif()
