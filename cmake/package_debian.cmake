# CPack runs this after it has staged the files. It adds what only Debian packages need: a compressed man page, and
# the reasons for each exception from lintian's rules.
if(NOT CPACK_GENERATOR STREQUAL "DEB")
  return()
endif()
foreach(component ${CPACK_COMPONENTS_ALL})
  string(TOUPPER ${component} key)
  set(share "${CPACK_TEMPORARY_DIRECTORY}/${component}${CPACK_PACKAGING_INSTALL_PREFIX}/share")
  configure_file("${CMAKE_CURRENT_LIST_DIR}/../packaging/lintian-overrides"
    "${share}/lintian/overrides/${CPACK_DEBIAN_${key}_PACKAGE_NAME}" COPYONLY NO_SOURCE_PERMISSIONS)
  if(EXISTS "${share}/man/man1/zklua.1")
    execute_process(COMMAND gzip -9n "${share}/man/man1/zklua.1" COMMAND_ERROR_IS_FATAL ANY)
  endif()
endforeach()
