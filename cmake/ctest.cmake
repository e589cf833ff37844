# ctest runs plain tools/test on this build, and installs nothing.
enable_testing()
get_property(is_multi_config GLOBAL PROPERTY GENERATOR_IS_MULTI_CONFIG)
if(is_multi_config)
  set(command sh -c "echo 'FAILED  setup: the tests need a single-configuration generator, such as Ninja' && false")
elseif(ZKLUA_EXECUTABLE AND NOT ZKLUA_MODULE_FOR)
  set(command ${PROJECT_SOURCE_DIR}/tools/test --offline --build ${PROJECT_BINARY_DIR})
else()
  set(command sh -c "echo 'FAILED  setup: the tests need the zklua executable. Configure with -DZKLUA_EXECUTABLE=ON, \
and without ZKLUA_C_LIBRARY_ONLY and ZKLUA_MODULE_FOR' && false")
endif()
add_test(NAME core COMMAND bash -o pipefail -c [["$@" 2>&1 | tee ctest.log]] ctest ${command})
set_tests_properties(core PROPERTIES TIMEOUT 0) # tools/test has its own time limit

# ctest hides a test's output, so print what failed or is missing, and the counts.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/CTestCustom.cmake CONTENT [=[
set(CTEST_CUSTOM_POST_TEST [[sh -c "grep -sE '^(FAILED|test:|[0-9]+ passed)' ctest.log || true"]] "rm -f ctest.log")
]=])
