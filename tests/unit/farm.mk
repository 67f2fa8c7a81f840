unit_tests += \
	tests/unit/farm/test_farm
tests_unit_farm_test_farm_CPPFLAGS = $(libfarm_la_CPPFLAGS) $(unit_cflags)
tests_unit_farm_test_farm_LDADD = libfarm.la $(onward_parts) $(MPI_LIBS) $(CHECK_LIBS)
script_tests += tests/unit/farm/habits.sh
