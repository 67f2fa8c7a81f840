# src/files: files follow the state. libonward-world contains the room. Python loads libonward-files
# before the C library, into a program that has no sanitizer in it.
noinst_LTLIBRARIES += libfiles.la
libfiles_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(XXHASH_CFLAGS)
libfiles_la_LIBADD = -ldl -lpthread
libfiles_la_SOURCES = \
	src/files/alias.c \
	src/files/alias.h \
	src/files/appends.c \
	src/files/appends.h \
	src/files/arrive.c \
	src/files/arrive.h \
	src/files/await.c \
	src/files/await.h \
	src/files/call.c \
	src/files/call.h \
	src/files/children.c \
	src/files/children.h \
	src/files/detach.c \
	src/files/detach.h \
	src/files/family.c \
	src/files/family.h \
	src/files/files.c \
	src/files/files.h \
	src/files/first_inputs.c \
	src/files/first_inputs.h \
	src/files/follow.c \
	src/files/follow.h \
	src/files/job.c \
	src/files/job.h \
	src/files/journal.c \
	src/files/journal.h \
	src/files/kept.c \
	src/files/kept.h \
	src/files/line.c \
	src/files/line.h \
	src/files/made_inputs.c \
	src/files/made_inputs.h \
	src/files/mappings.c \
	src/files/mappings.h \
	src/files/mirror.c \
	src/files/mirror.h \
	src/files/mirror_index.c \
	src/files/mirror_index.h \
	src/files/mirror_links.c \
	src/files/mirror_links.h \
	src/files/mirror_restore.c \
	src/files/mirror_restore.h \
	src/files/past.c \
	src/files/past.h \
	src/files/path.c \
	src/files/path.h \
	src/files/prepared.c \
	src/files/prepared.h \
	src/files/process.c \
	src/files/process.h \
	src/files/rollback.c \
	src/files/rollback.h \
	src/files/sandbox.c \
	src/files/sandbox.h \
	src/files/scratch.c \
	src/files/scratch.h \
	src/files/step_logs.c \
	src/files/step_logs.h \
	src/files/table.c \
	src/files/table.h \
	src/files/undo.c \
	src/files/undo.h \
	src/files/wrap_death.c \
	src/files/wrap_listing.c \
	src/files/wrap_open.c \
	src/files/wrap_paths.c \
	src/files/written.c \
	src/files/written.h

lib_LTLIBRARIES += libonward-files.la
libonward_files_la_CPPFLAGS = $(libfiles_la_CPPFLAGS) $(old_libc_cppflags)
libonward_files_la_CFLAGS = $(plain_cflags)
libonward_files_la_LDFLAGS = -Wl,--as-needed $(old_libc_ldflags) -shared -version-info 0:0:0
libonward_files_la_SOURCES = $(libfiles_la_SOURCES) src/files/wrap_exec.c src/base/error.c \
	src/base/clock.c src/base/job_files.c src/base/keeper_call.c src/base/stream_files.c
