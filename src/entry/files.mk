# src/entry: libonward-entry is preloaded into every process of a job step, which has no sanitizer in it.
lib_LTLIBRARIES += libonward-entry.la
libonward_entry_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(old_libc_cppflags)
libonward_entry_la_CFLAGS = $(plain_cflags)
libonward_entry_la_LDFLAGS = -Wl,--as-needed $(old_libc_ldflags) -shared -version-info 0:0:0
libonward_entry_la_SOURCES = \
	src/base/job_files.c \
	src/entry/apptainer_command.c \
	src/entry/batch_signals.c \
	src/entry/constructor.h \
	src/entry/kept_preload.c \
	src/entry/python_command.c \
	src/entry/restart_notes.c \
	src/entry/restart_notes.h \
	src/entry/written_files.c
