# src/entry: libonward-entry is preloaded into every process of a job step, which has no sanitizer in it.
lib_LTLIBRARIES += libonward-entry.la
libonward_entry_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes)
libonward_entry_la_CFLAGS = $(plain_cflags)
libonward_entry_la_LIBADD = -ldl
libonward_entry_la_LDFLAGS = -Wl,--as-needed -shared -no-undefined -version-info 0:0:0
libonward_entry_la_SOURCES = \
	src/entry/batch_signals.c \
	src/entry/python_command.c
