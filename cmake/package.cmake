# Debian packages: `cpack --config build/release/CPackConfig.cmake` makes four.
include(cmake/platform.cmake)
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(ZKLUA_MAINTAINER "Local build <root@localhost>" CACHE STRING "Maintainer field of the Debian packages")
set(CPACK_PACKAGE_CONTACT "${ZKLUA_MAINTAINER}")
set(CPACK_RESOURCE_FILE_LICENSE ${PROJECT_SOURCE_DIR}/LICENSE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_COMPONENTS_ALL library development)
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE ${ZKLUA_DEBIAN_ARCHITECTURE})
set(CPACK_PACKAGE_FILE_NAME zklua-${PROJECT_VERSION}-${ZKLUA_TRIPLET}) # tools/release names its tarball so
# OpenSSL is loaded at run time. Debian 13 has renamed its package, and split off the older PKCS#12 ciphers.
set(libssl "libssl3 | libssl3t64, openssl-provider-legacy")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)

# zklua_package(COMPONENT NAME SECTION DEPENDS RECOMMENDS SUMMARY TEXT)
function(zklua_package component name section depends recommends summary text)
  string(TOUPPER ${component} key)
  set(CPACK_DEBIAN_${key}_PACKAGE_NAME ${name} PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_PACKAGE_SECTION ${section} PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_PACKAGE_DEPENDS "${depends}" PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_PACKAGE_RECOMMENDS "${recommends}" PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_DESCRIPTION "${summary}\n${text}" PARENT_SCOPE)
  install(FILES LICENSE DESTINATION share/doc/${name} RENAME copyright COMPONENT ${component})
endfunction()

# zklua_shared_dependencies(COMPONENT LIBRARY...): if one of the libraries is shared, dpkg-shlibdeps adds its package.
function(zklua_shared_dependencies component)
  foreach(library ${ARGN})
    if(NOT ZKLUA_LIBRARY_${library} MATCHES "\\.a$")
      set(CPACK_DEBIAN_${component}_PACKAGE_SHLIBDEPS ON PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

if(NOT ZKLUA_C_LIBRARY_ONLY)
  list(PREPEND CPACK_COMPONENTS_ALL modules)
  zklua_shared_dependencies(MODULES crypto deflate)
  zklua_package(modules lua-zklua interpreters "${ZKLUA_LIBC}, lua-luv"
    "lua5.4 | luajit2 | luajit, zklua, ${libssl}" "ZooKeeper client, locks, queues and leader election for Lua"
"The zklua library for programs that run on Lua 5.4 or LuaJIT, with modules for
OpenResty and Apache APISIX.")
endif()
if(ZKLUA_EXECUTABLE)
  zklua_shared_dependencies(ZKLUA ${ZKLUA_LINKED})
  list(PREPEND CPACK_COMPONENTS_ALL zklua)
  zklua_package(zklua zklua net "${ZKLUA_LIBC}" "${libssl}, libsnappy1v5"
    "ZooKeeper command-line client, Lua runtime and server"
"A single executable that reads and writes ZooKeeper nodes, runs Lua programs with distributed
locks, queues and leader election, and includes a ZooKeeper-compatible server.")
  set(CPACK_DEBIAN_ZKLUA_PACKAGE_CONTROL_EXTRA
    ${PROJECT_SOURCE_DIR}/packaging/postinst ${PROJECT_SOURCE_DIR}/packaging/prerm)
endif()
zklua_package(library libzklua0 libs "${ZKLUA_LIBC}" "" "ZooKeeper client library for C"
"Works with any event loop: the library does no I/O. The caller passes in received bytes and
the current time, and gets back events and bytes to send.")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA
  ${PROJECT_SOURCE_DIR}/packaging/triggers ${PROJECT_SOURCE_DIR}/packaging/shlibs)
zklua_package(development libzklua-dev libdevel "libzklua0 (= ${PROJECT_VERSION})" "pkg-config"
  "ZooKeeper client library for C: development files"
"Headers, a static library and an example program for libzklua.")
include(CPack)
