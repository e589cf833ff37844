# libFuzzer targets, and all that they reach, compiled for it: clang only.
set(FUZZ_OPTIONS -O1 -g1 -fsanitize=address,undefined -fno-sanitize-recover=all)
file(GLOB HOST_SOURCES CONFIGURE_DEPENDS src/host/*.c)
add_library(zklua_fuzzed STATIC EXCLUDE_FROM_ALL ${CLIENT_SOURCES} ${SERVER_SOURCES} ${STORE_SOURCES}
  ${HTTP_SOURCES} ${LLHTTP_SOURCES} ${HOST_SOURCES} src/sasl/jaas.c src/sasl/users.c src/uv/common/name_rules.c
  src/tls/saved_files.c)
target_include_directories(zklua_fuzzed PUBLIC src/include src)
target_link_libraries(zklua_fuzzed PUBLIC zklua_options zklua::deflate zklua::zlib)
if(NOT LLHTTP_SOURCES)
  target_link_libraries(zklua_fuzzed PUBLIC llhttp)
endif()
# If llhttp's sources are in this library, only its headers and definitions are needed.
target_include_directories(zklua_fuzzed SYSTEM PUBLIC $<TARGET_PROPERTY:llhttp,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_definitions(zklua_fuzzed PUBLIC $<TARGET_PROPERTY:llhttp,INTERFACE_COMPILE_DEFINITIONS>)
target_compile_options(zklua_fuzzed PRIVATE ${FUZZ_OPTIONS} -fsanitize=fuzzer-no-link)
# Tracing the comparisons of these loops is slow and suggests no input. Edge coverage and sanitizers stay on.
set_property(SOURCE src/base/hash.c src/base/map.c src/server/rates.c APPEND PROPERTY COMPILE_OPTIONS
  $<$<STREQUAL:$<TARGET_PROPERTY:NAME>,zklua_fuzzed>:-fno-sanitize-coverage=trace-cmp>)
add_custom_target(fuzz)
foreach(target wire_fuzz client_fuzz txn_fuzz log_fuzz snapshot_fuzz server_fuzz
               election_fuzz leader_fuzz learned_fuzz learner_fuzz jaas_fuzz name_rules_fuzz http_fuzz
               config_fuzz reconfig_fuzz jvm_flags_fuzz zoo_cfg_fuzz
               saved_text_fuzz key_store_fuzz variables_fuzz)
  add_executable(${target} EXCLUDE_FROM_ALL tests/fuzz/${target}.c)
  target_link_libraries(${target} PRIVATE zklua_fuzzed)
  target_compile_options(${target} PRIVATE ${FUZZ_OPTIONS} -fsanitize=fuzzer)
  target_link_options(${target} PRIVATE -fsanitize=fuzzer,address,undefined)
  add_dependencies(fuzz ${target})
endforeach()
target_sources(variables_fuzz PRIVATE src/main/container/variables.c)
target_sources(jvm_flags_fuzz PRIVATE src/main/config/jvm/jvm_flags.c src/main/config/jvm/jvm_mentions.c)
# A low limit keeps the inputs with many iterations fast.
target_sources(key_store_fuzz PRIVATE
  src/tls/contents.c src/tls/files.c src/tls/jks.c src/tls/openssl.c src/tls/pbe.c src/tls/pkcs12.c)
target_compile_definitions(key_store_fuzz PRIVATE ZKL_TLS_ITERATIONS_MAX=100)
target_link_libraries(key_store_fuzz PRIVATE zklua::crypto ${CMAKE_DL_LIBS})
file(GLOB ZOO_CFG_SOURCES CONFIGURE_DEPENDS src/main/config/cfg_*.c)
list(APPEND ZOO_CFG_SOURCES src/main/config/amount.c src/main/config/client_address.c
  src/main/config/server_line.c src/main/config/zoo_cfg.c
  src/tls/digest.c src/tls/openssl.c src/uv/common/name_rules.c)
target_sources(zoo_cfg_fuzz PRIVATE ${ZOO_CFG_SOURCES})
target_link_libraries(zoo_cfg_fuzz PRIVATE zklua::crypto ${CMAKE_DL_LIBS})
# Messages about JVM options consult the catalogue of keys. That target has its own zkl_cfg_file_read.
list(FILTER ZOO_CFG_SOURCES EXCLUDE REGEX "/cfg_file\\.c$")
target_sources(jvm_flags_fuzz PRIVATE ${ZOO_CFG_SOURCES})
target_link_libraries(jvm_flags_fuzz PRIVATE zklua::crypto ${CMAKE_DL_LIBS})
set_property(SOURCE src/main/config/cfg_unknown.c APPEND PROPERTY COMPILE_OPTIONS
  $<$<STREQUAL:$<TARGET_PROPERTY:NAME>,zoo_cfg_fuzz>:-fno-sanitize-coverage=trace-cmp>)
