unit_tests += \
	tests/unit/store/rundir/test_rundir_files \
	tests/unit/store/rundir/test_rundir \
	tests/unit/store/rundir/test_rundir_life \
	tests/unit/store/io/test_summed \
	tests/unit/store/checkpoint/test_checkpoint \
	tests/unit/store/checkpoint/test_copy \
	tests/unit/store/checkpoint/test_crash \
	tests/unit/store/checkpoint/test_crash_slabs \
	tests/unit/store/checkpoint/test_damage \
	tests/unit/store/checkpoint/test_damage_copies \
	tests/unit/store/checkpoint/test_damage_random \
	tests/unit/store/checkpoint/test_damage_slabs \
	tests/unit/store/copies/test_damage_state \
	tests/unit/store/checkpoint/test_export \
	tests/unit/store/checkpoint/test_fence \
	tests/unit/apps/train/import/test_import \
	tests/unit/apps/train/import/test_import_csv \
	tests/unit/apps/train/import/test_import_texts \
	tests/unit/apps/train/import/test_import_forms \
	tests/unit/apps/farm/journal/test_journal \
	tests/unit/store/copies/test_leave \
	tests/unit/store/copies/test_local \
	tests/unit/store/copies/test_renew \
	tests/unit/store/checkpoint/test_mark \
	tests/unit/store/checkpoint/test_no_room \
	tests/unit/apps/train/data/test_reader \
	tests/unit/store/result/test_result \
	tests/unit/store/checkpoint/test_retain \
	tests/unit/store/checkpoint/test_slab \
	tests/unit/store/copies/test_trace \
	tests/unit/store/checkpoint/test_unread
tests_unit_apps_farm_journal_test_journal_CPPFLAGS = $(store_test_cppflags)
tests_unit_apps_farm_journal_test_journal_LDADD = $(store_test_ldadd)
tests_unit_store_rundir_test_rundir_SOURCES = tests/unit/store/rundir/test_rundir.c tests/unit/store/rundir_fixture.h
tests_unit_store_rundir_test_rundir_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_rundir_test_rundir_LDADD = $(store_test_ldadd)
tests_unit_store_rundir_test_rundir_life_SOURCES = tests/unit/store/rundir/test_rundir_life.c \
	tests/unit/store/rundir_fixture.h src/store/rundir/rundir_life.c
tests_unit_store_rundir_test_rundir_life_CPPFLAGS = $(store_test_cppflags) '-DRUNDIR_MOUNTS=getenv("MOUNTS")'
tests_unit_store_rundir_test_rundir_life_LDADD = $(store_test_ldadd)
tests_unit_store_rundir_test_rundir_files_SOURCES = tests/unit/store/rundir/test_rundir_files.c tests/unit/store/rundir_fixture.h
tests_unit_store_rundir_test_rundir_files_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_rundir_test_rundir_files_LDADD = $(store_test_ldadd)
tests_unit_store_io_test_summed_SOURCES = tests/unit/store/io/test_summed.c tests/unit/store/store_fixture.h
tests_unit_store_io_test_summed_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_io_test_summed_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_checkpoint_SOURCES = tests/unit/store/checkpoint/test_checkpoint.c tests/unit/store/store_fixture.h
tests_unit_store_checkpoint_test_checkpoint_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_checkpoint_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_copy_SOURCES = tests/unit/store/checkpoint/test_copy.c tests/unit/store/store_fixture.h
tests_unit_store_checkpoint_test_copy_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_copy_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_crash_SOURCES = tests/unit/store/checkpoint/test_crash.c tests/unit/store/checkpoint/crash_fixture.h \
	src/runtime/state/saving.c
tests_unit_store_checkpoint_test_crash_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_crash_LDADD = $(store_test_ldadd) -lpthread
tests_unit_store_checkpoint_test_crash_slabs_SOURCES = tests/unit/store/checkpoint/test_crash_slabs.c tests/unit/store/checkpoint/crash_fixture.h \
	tests/unit/store/slab_fixture.h src/runtime/state/saving.c
tests_unit_store_checkpoint_test_crash_slabs_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_crash_slabs_LDADD = $(store_test_ldadd) -lpthread
tests_unit_store_checkpoint_test_damage_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_damage_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_damage_copies_SOURCES = tests/unit/store/checkpoint/test_damage_copies.c tests/unit/store/damage_fixture.h \
	tests/unit/store/slab_fixture.h
tests_unit_store_checkpoint_test_damage_copies_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_damage_copies_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_damage_random_SOURCES = tests/unit/store/checkpoint/test_damage_random.c tests/unit/store/damage_fixture.h
tests_unit_store_checkpoint_test_damage_random_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_damage_random_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_damage_slabs_SOURCES = tests/unit/store/checkpoint/test_damage_slabs.c tests/unit/store/damage_fixture.h \
	tests/unit/store/slab_fixture.h
tests_unit_store_checkpoint_test_damage_slabs_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_damage_slabs_LDADD = $(store_test_ldadd)
tests_unit_store_copies_test_damage_state_SOURCES = tests/unit/store/copies/test_damage_state.c tests/unit/store/damage_fixture.h
tests_unit_store_copies_test_damage_state_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_copies_test_damage_state_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_export_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_export_LDADD = $(store_test_ldadd)
tests_unit_apps_train_import_test_import_CPPFLAGS = $(store_test_cppflags)
tests_unit_apps_train_import_test_import_LDADD = $(store_test_ldadd)
tests_unit_apps_train_import_test_import_forms_CPPFLAGS = $(store_test_cppflags)
tests_unit_apps_train_import_test_import_forms_LDADD = $(store_test_ldadd)
tests_unit_apps_train_import_test_import_csv_CPPFLAGS = $(store_test_cppflags)
tests_unit_apps_train_import_test_import_texts_CPPFLAGS = $(store_test_cppflags)
tests_unit_apps_train_import_test_import_csv_LDADD = $(store_test_ldadd)
tests_unit_apps_train_import_test_import_texts_LDADD = $(store_test_ldadd)
tests_unit_store_copies_test_leave_SOURCES = tests/unit/store/copies/test_leave.c tests/unit/store/copies/local_fixture.h tests/unit/store/store_fixture.h
tests_unit_store_copies_test_leave_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_copies_test_leave_LDADD = $(store_test_ldadd)
tests_unit_store_copies_test_local_SOURCES = tests/unit/store/copies/test_local.c tests/unit/store/copies/local_fixture.h tests/unit/store/store_fixture.h
tests_unit_store_copies_test_local_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_copies_test_local_LDADD = $(store_test_ldadd)
tests_unit_store_copies_test_renew_SOURCES = tests/unit/store/copies/test_renew.c tests/unit/store/copies/local_fixture.h tests/unit/store/store_fixture.h
tests_unit_store_copies_test_renew_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_copies_test_renew_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_mark_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_mark_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_no_room_SOURCES = tests/unit/store/checkpoint/test_no_room.c tests/unit/no_room.c \
	tests/unit/store/store_fixture.h
tests_unit_store_checkpoint_test_no_room_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_no_room_LDADD = $(store_test_ldadd)
tests_unit_apps_train_data_test_reader_CPPFLAGS = $(store_test_cppflags)
tests_unit_apps_train_data_test_reader_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_slab_SOURCES = tests/unit/store/checkpoint/test_slab.c tests/unit/store/slab_fixture.h tests/unit/store/store_fixture.h
tests_unit_store_checkpoint_test_slab_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_slab_LDADD = $(store_test_ldadd)
tests_unit_store_copies_test_trace_SOURCES = tests/unit/store/copies/test_trace.c tests/unit/store/store_fixture.h
tests_unit_store_copies_test_trace_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_copies_test_trace_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_unread_SOURCES = tests/unit/store/checkpoint/test_unread.c tests/unit/failing_read.c \
	tests/unit/failing_read.h tests/unit/store/store_fixture.h
tests_unit_store_checkpoint_test_unread_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_unread_LDADD = $(store_test_ldadd)
tests_unit_store_result_test_result_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_result_test_result_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_fence_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_fence_LDADD = $(store_test_ldadd)
tests_unit_store_checkpoint_test_retain_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_test_retain_LDADD = $(store_test_ldadd)
script_tests += tests/unit/store/checkpoint/ckpt.sh tests/unit/apps/train/import/import.sh
