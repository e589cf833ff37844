# What `cmake --install` and the packages (package.cmake) put where.
if(NOT ZKLUA_INSTALL)
  return()
endif()

# Folders below the prefix. Debian's Lua looks for its own packages' modules in C by architecture,
# for those below /usr/local not: so one of the two is chosen when it is known, at installation.
set(ZKLUA_LIBRARY_FOLDER "" CACHE STRING
  "Install directory for C libraries and modules (default: lib, or the multiarch directory under /usr)")
set(ZKLUA_LUA_FOLDER share/lua/5.4 CACHE STRING "Install directory for Lua 5.4 modules")
set(ZKLUA_LUAJIT_FOLDER share/lua/5.1 CACHE STRING "Install directory for LuaJIT modules")
option(ZKLUA_STRIP "Strip debugging symbols from installed files" ON)

set(system_folder lib)
if(CMAKE_LIBRARY_ARCHITECTURE)
  set(system_folder lib/${CMAKE_LIBRARY_ARCHITECTURE})
elseif(CMAKE_SIZEOF_VOID_P EQUAL 8 AND IS_DIRECTORY /usr/lib64/pkgconfig AND NOT IS_SYMLINK /usr/lib64)
  set(system_folder lib64) # Fedora and openSUSE
endif()
install(CODE "
  set(ZKLUA_LIB \"${ZKLUA_LIBRARY_FOLDER}\")
  if(NOT ZKLUA_LIB AND CMAKE_INSTALL_PREFIX MATCHES \"(^|/)usr/?$\")
    set(ZKLUA_LIB ${system_folder})
  elseif(NOT ZKLUA_LIB)
    set(ZKLUA_LIB lib)
  endif()
  set(zklua_parent_strips \"\${CMAKE_INSTALL_DO_STRIP}\")
  set(CMAKE_INSTALL_DO_STRIP ${ZKLUA_STRIP})" ALL_COMPONENTS)

# The executable, and what belongs to it. The links are names that it knows itself by.
if(ZKLUA_EXECUTABLE)
  # tools/run may have linked the build tree's executable here. CMake would consider the link up to date, and keep it.
  install(CODE [[
    set(installed "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/bin/zklua")
    if(IS_SYMLINK "${installed}")
      file(REMOVE "${installed}")
    endif()]] COMPONENT zklua)
  install(TARGETS zklua RUNTIME DESTINATION bin COMPONENT zklua)
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/links)
  foreach(name zkCli.sh zkServer.sh)
    file(CREATE_LINK zklua ${PROJECT_BINARY_DIR}/links/${name} SYMBOLIC)
    install(FILES ${PROJECT_BINARY_DIR}/links/${name} DESTINATION bin COMPONENT zklua)
  endforeach()
  install(FILES docs/zklua.1 DESTINATION share/man/man1 COMPONENT zklua OPTIONAL)
  install(FILES packaging/zklua.bash DESTINATION share/bash-completion/completions RENAME zklua
    COMPONENT zklua OPTIONAL)
  install(DIRECTORY scripts DESTINATION share/zklua COMPONENT zklua
    FILES_MATCHING PATTERN "*.lua" PATTERN "*.conf" PATTERN "*.md" PATTERN scripts/c EXCLUDE)
  # The layout of the source tree, so that links and the help's paths work. `zklua help` looks for this directory.
  file(CREATE_LINK ../../zklua/scripts ${PROJECT_BINARY_DIR}/links/scripts SYMBOLIC)
  file(CREATE_LINK ../doc/zklua/docs ${PROJECT_BINARY_DIR}/links/docs SYMBOLIC)
  install(FILES ${PROJECT_BINARY_DIR}/links/docs DESTINATION share/zklua COMPONENT zklua)
  install(FILES README.md CHANGELOG.md SECURITY.md ${PROJECT_BINARY_DIR}/links/scripts DESTINATION share/doc/zklua
    COMPONENT zklua)
  install(DIRECTORY docs DESTINATION share/doc/zklua COMPONENT zklua PATTERN zklua.1 EXCLUDE PATTERN "*.keys" EXCLUDE)
  install(FILES packaging/zklua-server.service DESTINATION lib/systemd/system COMPONENT zklua)
endif()

# The modules for a stock lua5.4 and luajit, and the API for editors.
if(NOT ZKLUA_C_LIBRARY_ONLY)
  install(TARGETS binding_lua LIBRARY DESTINATION "\${ZKLUA_LIB}/lua/5.4/zklua" COMPONENT modules)
  install(DIRECTORY lua/zklua DESTINATION ${ZKLUA_LUA_FOLDER} COMPONENT modules ${ZKLUA_LUA_FILES})
  if(LUAJIT_FOUND)
    install(TARGETS binding_luajit LIBRARY DESTINATION "\${ZKLUA_LIB}/lua/5.1/zklua" COMPONENT modules)
    install(DIRECTORY lua/zklua lua/resty scripts/nginx/apisix DESTINATION ${ZKLUA_LUAJIT_FOLDER}
      COMPONENT modules ${ZKLUA_LUA_FILES})
  endif()
  install(DIRECTORY lua/library DESTINATION share/zklua COMPONENT modules FILES_MATCHING PATTERN "*.lua")
endif()

# The core of a client for programs in C.
install(TARGETS zklua_shared LIBRARY DESTINATION "\${ZKLUA_LIB}" COMPONENT library
  NAMELINK_COMPONENT development)
install(TARGETS zklua_static ARCHIVE DESTINATION "\${ZKLUA_LIB}" COMPONENT development)
foreach(header base wire client)
  install(FILES src/include/zklua/${header}.h DESTINATION include/zklua COMPONENT development)
endforeach()
install(DIRECTORY scripts/c DESTINATION share/zklua/scripts COMPONENT development)
include(CMakePackageConfigHelpers)
# Programs for every earlier release keep working, whatever its major version.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/zklua-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_BINARY_DIR}/zklua-config-version.cmake DESTINATION "\${ZKLUA_LIB}/cmake/zklua"
  COMPONENT development)
install(CODE "
  function(zklua_install_descriptions)
    set(folder \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/\${ZKLUA_LIB}\")
    set(PROJECT_VERSION ${PROJECT_VERSION})
    set(ZKLUA_STATIC_FILE $<TARGET_FILE_NAME:zklua_static>)
    set(ZKLUA_SHARED_FILE $<TARGET_FILE_NAME:zklua_shared>)
    set(ZKLUA_SONAME $<TARGET_SONAME_FILE_NAME:zklua_shared>)
    if(CMAKE_INSTALL_DO_STRIP)
      execute_process(COMMAND \"${CMAKE_STRIP}\" -S \"\${folder}/\${ZKLUA_STATIC_FILE}\")
    endif()
    string(REGEX REPLACE \"[^/]+\" .. UP \"\${ZKLUA_LIB}\")
    foreach(file pkgconfig/zklua.pc cmake/zklua/zklua-config.cmake)
      get_filename_component(name \${file} NAME)
      configure_file(\"${PROJECT_SOURCE_DIR}/packaging/\${name}.in\" \"\${folder}/\${file}\"
        @ONLY NO_SOURCE_PERMISSIONS)
      list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${CMAKE_INSTALL_PREFIX}/\${ZKLUA_LIB}/\${file}\")
    endforeach()
    set(CMAKE_INSTALL_MANIFEST_FILES \"\${CMAKE_INSTALL_MANIFEST_FILES}\" PARENT_SCOPE)
  endfunction()
  zklua_install_descriptions()"
  COMPONENT development)

if(PROJECT_IS_TOP_LEVEL)
  include(cmake/package.cmake)
endif()
install(CODE "set(CMAKE_INSTALL_DO_STRIP \"\${zklua_parent_strips}\")" ALL_COMPONENTS)

# These messages come last, after the list of installed files.
if(NOT ZKLUA_C_LIBRARY_ONLY)
  set(interpreter lua5.4)
  if(ZKLUA_INTERPRETER)
    set(interpreter ${ZKLUA_INTERPRETER})
  endif()
  install(CODE "
  include(\"${PROJECT_SOURCE_DIR}/cmake/lua_paths.cmake\")
  zklua_print_lua_paths(\"Lua 5.4\" \"${interpreter}\" _5_4 \"${ZKLUA_LUA_FOLDER}\" \"\${ZKLUA_LIB}/lua/5.4\")"
    COMPONENT modules)
  if(LUAJIT_FOUND)
    install(CODE "zklua_print_lua_paths(LuaJIT luajit \"\" \"${ZKLUA_LUAJIT_FOLDER}\" \"\${ZKLUA_LIB}/lua/5.1\")"
      COMPONENT modules)
  else()
    install(CODE "message(STATUS \"The module for LuaJIT and nginx was not built, so it is not installed.\")"
      COMPONENT modules)
  endif()
endif()
