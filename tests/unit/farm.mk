unit_tests += \
	tests/unit/apps/farm/test_farm
tests_unit_apps_farm_test_farm_CPPFLAGS = $(libfarm_la_CPPFLAGS) $(unit_cflags)
tests_unit_apps_farm_test_farm_LDADD = libfarm.la $(onward_parts) $(MPI_LIBS) $(CHECK_LIBS)
script_tests += tests/unit/apps/farm/habits.sh
tests_unit_apps_farm_schedule_test_queue_LDADD = libfarmfiles.la $(LDADD)
