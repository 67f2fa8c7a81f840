# src/preload/entry: libonward-entry is preloaded into every process of a job step, which has no sanitizer in it.
lib_LTLIBRARIES += libonward-entry.la
libonward_entry_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(old_libc_cppflags)
libonward_entry_la_CFLAGS = $(plain_cflags)
libonward_entry_la_LDFLAGS = -Wl,--as-needed $(old_libc_ldflags) -shared -version-info 0:0:0
libonward_entry_la_SOURCES = \
	src/base/job_files.c \
	src/base/path_traits.c \
	src/preload/entry/appended_files.c \
	src/preload/entry/appended_files.h \
	src/preload/entry/apptainer_command.c \
	src/preload/entry/batch_signals.c \
	src/preload/entry/constructor.h \
	src/preload/entry/failed_rank.c \
	src/preload/entry/kept_preload.c \
	src/preload/entry/python_command.c \
	src/preload/entry/restart_notes.c \
	src/preload/entry/restart_notes.h \
	src/preload/entry/written_files.c
