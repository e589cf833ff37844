# Debian packages: `cpack --config build/release/CPackConfig.cmake` makes four.
include(cmake/platform.cmake)
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_PRE_BUILD_SCRIPTS
  ${PROJECT_SOURCE_DIR}/cmake/package_libc.cmake ${PROJECT_SOURCE_DIR}/cmake/package_debian.cmake)

# The rockspec is the one place for the project's address and maintainer.
set(ZKLUA_MAINTAINER "" CACHE STRING "Maintainer field of the Debian packages (default: the rockspec's)")
set(CPACK_PACKAGE_CONTACT "not specified")
set(rockspec "")
file(GLOB rockspec_file zklua-*.rockspec)
if(EXISTS "${rockspec_file}")
  file(READ ${rockspec_file} rockspec)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${rockspec_file})
endif()
if(rockspec MATCHES "\n *homepage = \"([^\"]+)\"")
  set(CPACK_DEBIAN_PACKAGE_HOMEPAGE "${CMAKE_MATCH_1}")
endif()
if(ZKLUA_MAINTAINER)
  set(CPACK_PACKAGE_CONTACT "${ZKLUA_MAINTAINER}")
elseif(rockspec MATCHES "\n *maintainer = \"([^\"]+)\"")
  set(CPACK_PACKAGE_CONTACT "${CMAKE_MATCH_1}")
endif()

set(CPACK_RESOURCE_FILE_LICENSE ${PROJECT_SOURCE_DIR}/LICENSE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_COMPONENTS_ALL library development)
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE ${ZKLUA_DEBIAN_ARCHITECTURE})
set(CPACK_PACKAGE_FILE_NAME zklua-${PROJECT_VERSION}-${ZKLUA_TRIPLET}) # tools/release names its tarball so
# OpenSSL is loaded at run time. Debian 13 has renamed its package, and split off the older PKCS#12 ciphers.
set(libssl "libssl3 | libssl3t64 | libssl4, openssl-provider-legacy")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)

# zklua_package(COMPONENT NAME SECTION DEPENDS RECOMMENDS SUMMARY TEXT [LICENCES_FILE])
function(zklua_package component name section depends recommends summary text)
  string(TOUPPER ${component} key)
  set(CPACK_DEBIAN_${key}_PACKAGE_NAME ${name} PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_PACKAGE_SECTION ${section} PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_PACKAGE_DEPENDS "${depends}" PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_PACKAGE_RECOMMENDS "${recommends}" PARENT_SCOPE)
  set(CPACK_DEBIAN_${key}_DESCRIPTION "${summary}\n${text}" PARENT_SCOPE)
  # copyright repeats the third-party licences, because slim container images keep no other file of share/doc.
  file(READ LICENSE copyright)
  if(ARGN)
    file(READ ${ARGN} licences)
    string(APPEND copyright "\n\nThis package also contains third-party code.\n\n${licences}")
  endif()
  set(file ${PROJECT_BINARY_DIR}/doc/${name}/copyright)
  file(CONFIGURE OUTPUT ${file} CONTENT "\${copyright}")
  install(FILES ${file} ${ARGN} DESTINATION share/doc/${name} COMPONENT ${component})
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
  zklua_package(modules lua-zklua interpreters lua-luv
    "lua5.4 | luajit2 | luajit, zklua, ${libssl}" "ZooKeeper client, locks, queues and leader election for Lua"
"The zklua library for programs that run on Lua 5.4 or LuaJIT, with modules for
OpenResty and Apache APISIX." ${MODULE_LICENCES})
endif()
if(ZKLUA_EXECUTABLE)
  zklua_shared_dependencies(ZKLUA ${ZKLUA_LINKED})
  list(PREPEND CPACK_COMPONENTS_ALL zklua)
  zklua_package(zklua zklua net "" "${libssl}, libsnappy1v5"
    "ZooKeeper command-line client, Lua runtime and server"
"A single executable that reads and writes ZooKeeper nodes, runs Lua programs with distributed
locks, queues and leader election, and includes a ZooKeeper-compatible server." ${FOREIGN}/licences.txt)
  set(CPACK_DEBIAN_ZKLUA_PACKAGE_CONTROL_EXTRA
    ${PROJECT_SOURCE_DIR}/packaging/postinst ${PROJECT_SOURCE_DIR}/packaging/prerm)
endif()
zklua_package(library libzklua0 libs "" "" "ZooKeeper client library for C"
"Works with any event loop: the library does no I/O. The caller passes in received bytes and
the current time, and gets back events and bytes to send.")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA
  ${PROJECT_SOURCE_DIR}/packaging/triggers ${PROJECT_SOURCE_DIR}/packaging/shlibs)
zklua_package(development libzklua-dev libdevel "libzklua0 (= ${PROJECT_VERSION})" "pkg-config"
  "ZooKeeper client library for C: development files"
"Headers, a static library and an example program for libzklua.")
include(CPack)
