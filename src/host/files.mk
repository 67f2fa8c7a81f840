# src/host: what runs on each host of a task.
noinst_LTLIBRARIES += libhost.la
libhost_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(store_cflags)
libhost_la_SOURCES = src/preload/files/first_versions.c src/preload/files/path.c \
	src/host/clean.c \
	src/host/clean.h \
	src/host/leftovers.c \
	src/host/leftovers.h \
	src/host/segments.c \
	src/host/segments.h \
	src/host/session.c \
	src/host/session.h
include src/host/setup/files.mk
include src/host/rank/files.mk
include src/host/runner/files.mk
include src/host/programs/files.mk
include src/host/relay/files.mk
include src/host/keeper/files.mk
