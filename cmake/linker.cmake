# Every linker option that only some linkers accept. Each one is tested, and left out if the linker rejects it.
include(CheckLinkerFlag)

# zklua_link_option(TARGET NAME OPTION [FILE]): adds OPTION, followed by the path FILE, if the linker accepts it.
# The result of the test is cached as ZKLUA_LINKER_HAS_NAME.
function(zklua_link_option target name option)
  set(probe "")
  if(ARGN)
    # The real file names symbols that the test program lacks, and some linkers reject that.
    set(probe ${PROJECT_BINARY_DIR}/CMakeFiles/symbols.txt)
    file(CONFIGURE OUTPUT ${probe} CONTENT "{ main; };\n")
  endif()
  set(CMAKE_REQUIRED_QUIET ON)
  set(CMAKE_TRY_COMPILE_TARGET_TYPE EXECUTABLE) # some toolchain files skip the link step
  check_linker_flag(C "${option}${probe}" ZKLUA_LINKER_HAS_${name})
  if(ZKLUA_LINKER_HAS_${name})
    target_link_options(${target} PRIVATE "${option}${ARGN}")
    set_property(TARGET ${target} APPEND PROPERTY LINK_DEPENDS ${ARGN})
  endif()
endfunction()

# libzklua exports only the functions of its headers.
function(zklua_link_shared_library target)
  zklua_link_option(${target} GC_SECTIONS -Wl,--gc-sections)
  zklua_link_option(${target} VERSION_SCRIPT -Wl,--version-script= ${PROJECT_SOURCE_DIR}/cmake/client.map)
endfunction()

# A Lua module is never unloaded, so that a leak report can name its frames. Its host provides Lua's symbols.
function(zklua_link_module target)
  zklua_link_option(${target} NODELETE -Wl,-z,nodelete)
  zklua_link_option(${target} RELRO -Wl,-z,relro,-z,now) # src/process/detach.h needs it
  zklua_link_option(${target} GC_SECTIONS -Wl,--gc-sections)
  zklua_link_option(${target} EXCLUDE_LIBS -Wl,--exclude-libs,ALL)
  if(APPLE)
    target_link_options(${target} PRIVATE -Wl,-undefined,dynamic_lookup)
  endif()
endfunction()

# The executable exports Lua's API to the C modules that it loads, and if possible nothing else.
function(zklua_link_executable target)
  zklua_link_option(${target} GC_SECTIONS -Wl,--gc-sections)
  zklua_link_option(${target} RELRO -Wl,-z,relro,-z,now)
  zklua_link_option(${target} DYNAMIC_LIST -Wl,--dynamic-list= ${PROJECT_SOURCE_DIR}/cmake/exported.txt)
  if(NOT ZKLUA_LINKER_HAS_DYNAMIC_LIST)
    set_target_properties(${target} PROPERTIES ENABLE_EXPORTS ON)
  endif()
endfunction()
