unit_tests += \
	tests/unit/launch/programs/test_python_use
tests_unit_launch_programs_test_python_use_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_programs_test_python_use_LDADD = libcli.la $(store_test_ldadd)
