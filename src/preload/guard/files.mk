# src/preload/guard: libonward-guard is preloaded into mpirun and its daemons, which have no sanitizer in them.
lib_LTLIBRARIES += libonward-guard.la
libonward_guard_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(old_libc_cppflags)
libonward_guard_la_CFLAGS = $(plain_cflags)
libonward_guard_la_LDFLAGS = -Wl,--as-needed $(old_libc_ldflags) -shared -version-info 0:0:0
libonward_guard_la_SOURCES = \
	src/preload/guard/guard.c \
	src/preload/guard/guard.h \
	src/preload/guard/lost_daemons.c \
	src/preload/guard/lost_daemons.h
