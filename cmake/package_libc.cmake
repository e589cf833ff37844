# CPack runs this after it has staged the files. It makes each package depend on the C library that its programs and
# shared libraries need: the newest glibc symbol version that they use, which is often older than the build's glibc.
foreach(component ${CPACK_COMPONENTS_ALL})
  string(REGEX REPLACE "[][*?]" "[\\0]" staged "${CPACK_TEMPORARY_DIRECTORY}/${component}") # escaped for the glob
  file(GLOB_RECURSE files ${staged}/zklua ${staged}/*.so.* ${staged}/core.so)
  if(NOT files)
    continue()
  endif()
  set(versions "")
  foreach(file ${files})
    file(STRINGS ${file} used REGEX "^GLIBC_([0-9.]+|ABI_DT_RELR)$")
    list(APPEND versions ${used})
  endforeach()
  list(TRANSFORM versions REPLACE "ABI_DT_RELR" 2.36) # from the linker option pack-relative-relocs
  list(SORT versions COMPARE NATURAL)
  set(libc musl)
  if(versions MATCHES "([0-9.]+)$")
    set(libc "libc6 (>= ${CMAKE_MATCH_1})")
  endif()
  string(TOUPPER ${component} key)
  list(PREPEND CPACK_DEBIAN_${key}_PACKAGE_DEPENDS "${libc}")
  list(JOIN CPACK_DEBIAN_${key}_PACKAGE_DEPENDS ", " CPACK_DEBIAN_${key}_PACKAGE_DEPENDS)
endforeach()
