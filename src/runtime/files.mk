# src/runtime: libonward proper, joins the others.
libruntime_la_CPPFLAGS = $(includes) $(MPI_CFLAGS) \
	$(JANSSON_CFLAGS) $(XXHASH_CFLAGS) -DONWARD_VERSION='"$(PACKAGE_VERSION)"'
libruntime_la_SOURCES = \
	src/runtime/change.c \
	src/runtime/change.h \
	src/runtime/change_commit.c \
	src/runtime/change_pass.h \
	src/runtime/change_state.c \
	src/runtime/next.c \
	src/runtime/open.c \
	src/runtime/rounds.c \
	src/runtime/rounds.h \
	src/runtime/vacancy.c \
	src/runtime/vacancy.h
include src/runtime/partner/files.mk
include src/runtime/member/files.mk
include src/runtime/controller/files.mk
include src/runtime/state/files.mk
include src/runtime/verify/files.mk
include src/runtime/worker/files.mk
