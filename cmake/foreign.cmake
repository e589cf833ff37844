# Third-party code in the executable. FOREIGN gets the files for the web UI, which are written only when they change.
set(FOREIGN ${PROJECT_BINARY_DIR}/foreign/page)
set(packages liblua5.4-dev lua-luv-dev libuv1-dev lua-cjson-dev lua-argparse libssl-dev zlib1g-dev libdeflate-dev
  libutf8proc-dev)
if(TARGET zklua::llhttp)
  list(APPEND packages libllhttp-dev)
else()
  list(APPEND packages node-llhttp)
endif()
if(ZKLUA_DYGRAPHS)
  list(APPEND packages libjs-dygraphs)
endif()
zklua_licences(${FOREIGN}/licences.txt ZKLUA_PACKAGES
  "Lua, luv, libuv, lua-cjson, argparse, OpenSSL, zlib, libdeflate, utf8proc and llhttp" ${packages})

if(ZKLUA_DYGRAPHS)
  find_file(style NAMES dygraph.min.css dygraph.css PATHS ${ZKLUA_DYGRAPHS} NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH
    NO_CACHE)
  if(NOT style OR NOT EXISTS ${ZKLUA_DYGRAPHS}/dygraph.min.js)
    message(FATAL_ERROR "ZKLUA_DYGRAPHS is ${ZKLUA_DYGRAPHS}, but that directory does not contain both dygraph.min.js "
      "and dygraph.min.css (or dygraph.css). Set it to the directory of these files, or set ZKLUA_PLOTS=OFF.")
  endif()
  configure_file(${style} ${FOREIGN}/dygraph.css COPYONLY)
  file(READ ${ZKLUA_DYGRAPHS}/dygraph.min.js script)
  string(REGEX REPLACE "//# sourceMappingURL=[^\n]*" "" script "${script}") # browsers would ask for that
  file(CONFIGURE OUTPUT ${FOREIGN}/dygraph.js CONTENT "\${script}")
else()
  # The web UI sees that this script defines nothing, and shows a note in place of the plots.
  file(CONFIGURE OUTPUT ${FOREIGN}/dygraph.js CONTENT "// zklua was built without dygraphs.\n")
  file(REMOVE ${FOREIGN}/dygraph.css)
endif()
