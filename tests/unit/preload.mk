unit_tests += \
	tests/unit/preload/files/test_first_inputs \
	tests/unit/preload/files/test_mirror tests/unit/preload/files/test_rollback \
	tests/unit/preload/files/test_setup tests/unit/preload/files/test_writers
files_test_cppflags = $(libfiles_la_CPPFLAGS) $(unit_cflags)
files_test_ldadd = libfiles.la libbase.la $(CHECK_LIBS)
tests_unit_preload_files_test_rollback_SOURCES = tests/unit/preload/files/test_rollback.c tests/unit/preload/files/starts.h
tests_unit_preload_files_test_rollback_CPPFLAGS = $(files_test_cppflags)
tests_unit_preload_files_test_rollback_LDADD = $(files_test_ldadd)
tests_unit_preload_files_test_writers_SOURCES = tests/unit/preload/files/test_writers.c tests/unit/preload/files/starts.h
tests_unit_preload_files_test_writers_CPPFLAGS = $(files_test_cppflags)
tests_unit_preload_files_test_writers_LDADD = $(files_test_ldadd)
tests_unit_preload_files_test_setup_SOURCES = tests/unit/preload/files/test_setup.c tests/unit/preload/files/starts.h
tests_unit_preload_files_test_setup_CPPFLAGS = $(files_test_cppflags)
tests_unit_preload_files_test_setup_LDADD = $(files_test_ldadd)
tests_unit_preload_files_test_first_inputs_SOURCES = tests/unit/preload/files/test_first_inputs.c tests/unit/preload/files/starts.h
tests_unit_preload_files_test_first_inputs_CPPFLAGS = $(files_test_cppflags)
tests_unit_preload_files_test_first_inputs_LDADD = $(files_test_ldadd)
tests_unit_preload_files_test_mirror_SOURCES = tests/unit/preload/files/test_mirror.c tests/unit/preload/files/starts.h
tests_unit_preload_files_test_mirror_CPPFLAGS = $(files_test_cppflags)
tests_unit_preload_files_test_mirror_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=link,--wrap=stat,--wrap=statfs,--wrap=statx
tests_unit_preload_files_test_mirror_LDADD = $(files_test_ldadd)
