# The fuzzers' entries on stored inputs, without libFuzzer.
replay_tests = tests/fuzz/replay_idx tests/fuzz/replay_csv tests/fuzz/replay_checkpoint \
	tests/fuzz/replay_hosts tests/fuzz/replay_local tests/fuzz/replay_beat \
	tests/fuzz/replay_journal tests/fuzz/replay_partner tests/fuzz/replay_ranks tests/fuzz/replay_table \
	tests/fuzz/replay_rows
if HAVE_BLAS
replay_tests += tests/fuzz/replay_config
endif
tests_fuzz_replay_config_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_config.c
tests_fuzz_replay_config_CPPFLAGS = $(train_test_cppflags) -DFUZZ_NAME='"config"'
tests_fuzz_replay_config_LDADD = $(train_test_ldadd)
tests_fuzz_replay_beat_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_beat.c
tests_fuzz_replay_beat_CPPFLAGS = $(AM_CPPFLAGS) -DFUZZ_NAME='"beat"'
tests_fuzz_replay_beat_LDADD = libbase.la
tests_fuzz_replay_idx_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_idx.c \
	tests/fuzz/fuzz_scratch.h tests/fuzz/fuzz_data.h
tests_fuzz_replay_idx_CPPFLAGS = $(store_test_cppflags) -DFUZZ_NAME='"idx"'
tests_fuzz_replay_idx_LDADD = libimport.la libstore.la libcore.la libbase.la
tests_fuzz_replay_csv_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_csv.c \
	tests/fuzz/fuzz_scratch.h tests/fuzz/fuzz_data.h
tests_fuzz_replay_csv_CPPFLAGS = $(store_test_cppflags) -DFUZZ_NAME='"csv"'
tests_fuzz_replay_csv_LDADD = libimport.la libstore.la libcore.la libbase.la
tests_fuzz_replay_rows_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_rows.c \
	tests/fuzz/fuzz_scratch.h
tests_fuzz_replay_rows_CPPFLAGS = $(store_test_cppflags) -DFUZZ_NAME='"rows"'
tests_fuzz_replay_rows_LDADD = libimport.la libstore.la libcore.la libbase.la
tests_fuzz_replay_checkpoint_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_checkpoint.c \
	tests/fuzz/fuzz_scratch.h
tests_fuzz_replay_checkpoint_CPPFLAGS = $(store_test_cppflags) -DFUZZ_NAME='"checkpoint"'
tests_fuzz_replay_checkpoint_LDADD = libstore.la libcore.la libbase.la
tests_fuzz_replay_hosts_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_hosts.c
tests_fuzz_replay_hosts_CPPFLAGS = $(liblaunch_la_CPPFLAGS) -DFUZZ_NAME='"hosts"'
tests_fuzz_replay_hosts_LDADD = libcli.la libstore.la libcore.la libbase.la
tests_fuzz_replay_local_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_local.c \
	tests/fuzz/fuzz_scratch.h
tests_fuzz_replay_local_CPPFLAGS = $(store_test_cppflags) -DFUZZ_NAME='"local"'
tests_fuzz_replay_local_LDADD = libstore.la libcore.la libbase.la
tests_fuzz_replay_journal_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_journal.c \
	tests/fuzz/fuzz_scratch.h
tests_fuzz_replay_journal_CPPFLAGS = $(store_test_cppflags) -DFUZZ_NAME='"journal"'
tests_fuzz_replay_journal_LDADD = libfarmfiles.la libstore.la libcore.la libbase.la
tests_fuzz_replay_partner_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_partner.c \
	tests/fuzz/fuzz_scratch.h tests/fuzz/partner_message.h $(fuzzed_runtime_sources)
tests_fuzz_replay_partner_CPPFLAGS = $(store_test_cppflags) -DFUZZ_NAME='"partner"'
tests_fuzz_replay_partner_LDADD = libstore.la libcore.la libbase.la -lpthread
tests_fuzz_replay_ranks_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_ranks.c \
	tests/fuzz/fuzz_scratch.h
tests_fuzz_replay_ranks_CPPFLAGS = $(liblaunch_la_CPPFLAGS) -DFUZZ_NAME='"ranks"'
tests_fuzz_replay_ranks_LDADD = libcli.la libstore.la libcore.la libbase.la
tests_fuzz_replay_table_SOURCES = tests/fuzz/replay.c tests/fuzz/fuzz_table.c \
	tests/fuzz/fuzz_scratch.h
tests_fuzz_replay_table_CPPFLAGS = $(liblaunch_la_CPPFLAGS) -DFUZZ_NAME='"table"'
tests_fuzz_replay_table_LDADD = libcli.la libstore.la libcore.la libbase.la
