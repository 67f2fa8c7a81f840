# src/preload/files: files follow the state. libonward-world contains the room. Python loads libonward-files
# before the C library, into a program that has no sanitizer in it.
noinst_LTLIBRARIES += libfiles.la
libfiles_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(XXHASH_CFLAGS)
libfiles_la_LIBADD = -ldl -lpthread
libfiles_la_SOURCES = \
	src/preload/files/alias.c \
	src/preload/files/alias.h \
	src/preload/files/appends.c \
	src/preload/files/appends.h \
	src/preload/files/arrive.c \
	src/preload/files/arrive.h \
	src/preload/files/await.c \
	src/preload/files/await.h \
	src/preload/files/call.c \
	src/preload/files/call.h \
	src/preload/files/children.c \
	src/preload/files/children.h \
	src/preload/files/detach.c \
	src/preload/files/detach.h \
	src/preload/files/doubts.c \
	src/preload/files/doubts.h \
	src/preload/files/family.c \
	src/preload/files/family.h \
	src/preload/files/files.c \
	src/preload/files/files.h \
	src/preload/files/first_inputs.c \
	src/preload/files/first_inputs.h \
	src/preload/files/first_listings.c \
	src/preload/files/first_listings.h \
	src/preload/files/first_versions.c \
	src/preload/files/first_versions.h \
	src/preload/files/follow.c \
	src/preload/files/follow.h \
	src/preload/files/job.c \
	src/preload/files/job.h \
	src/preload/files/journal.c \
	src/preload/files/journal.h \
	src/preload/files/kept.c \
	src/preload/files/kept.h \
	src/preload/files/line.c \
	src/preload/files/line.h \
	src/preload/files/locks.c \
	src/preload/files/locks.h \
	src/preload/files/made_inputs.c \
	src/preload/files/made_inputs.h \
	src/preload/files/mappings.c \
	src/preload/files/mappings.h \
	src/preload/files/mirror.c \
	src/preload/files/mirror.h \
	src/preload/files/mirror_index.c \
	src/preload/files/mirror_index.h \
	src/preload/files/mirror_links.c \
	src/preload/files/mirror_links.h \
	src/preload/files/mirror_restore.c \
	src/preload/files/mirror_restore.h \
	src/preload/files/past.c \
	src/preload/files/past.h \
	src/preload/files/path.c \
	src/preload/files/path.h \
	src/preload/files/prepared.c \
	src/preload/files/prepared.h \
	src/preload/files/process.c \
	src/preload/files/process.h \
	src/preload/files/rollback.c \
	src/preload/files/rollback.h \
	src/preload/files/sandbox.c \
	src/preload/files/sandbox.h \
	src/preload/files/scratch.c \
	src/preload/files/scratch.h \
	src/preload/files/stamps.c \
	src/preload/files/stamps.h \
	src/preload/files/step_logs.c \
	src/preload/files/step_logs.h \
	src/preload/files/table.c \
	src/preload/files/table.h \
	src/preload/files/undo.c \
	src/preload/files/undo.h \
	src/preload/files/wrap_death.c \
	src/preload/files/wrap_listing.c \
	src/preload/files/wrap_open.c \
	src/preload/files/wrap_paths.c \
	src/preload/files/writers.c \
	src/preload/files/writers.h \
	src/preload/files/written.c \
	src/preload/files/written.h

lib_LTLIBRARIES += libonward-files.la
libonward_files_la_CPPFLAGS = $(libfiles_la_CPPFLAGS) $(old_libc_cppflags)
libonward_files_la_CFLAGS = $(plain_cflags)
libonward_files_la_LDFLAGS = -Wl,--as-needed $(old_libc_ldflags) -shared -version-info 0:0:0
libonward_files_la_SOURCES = $(libfiles_la_SOURCES) src/preload/files/wrap_exec.c src/base/error.c \
	src/base/clock.c src/base/guess.c src/base/path_traits.c src/base/job_files.c src/base/keeper_call.c src/base/stream_files.c
