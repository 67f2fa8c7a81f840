# src/fixed_ranks/world: libonward-world, for programs that keep MPI_Init and MPI_COMM_WORLD. It contains the runtime.
lib_LTLIBRARIES += libonward-world.la
include_HEADERS += include/onward_world.h include/onward_world.f90
pkgconfig_DATA += src/fixed_ranks/world/onward-world.pc
libonward_world_la_CPPFLAGS = -D_GNU_SOURCE $(libruntime_la_CPPFLAGS)
libonward_world_la_LIBADD = libfiles.la $(libonward_la_LIBADD)
# All that is visible stays so, the wrappers of the C library too, but for the calls of onward.h.
world_exports = -export-symbols-regex '^(onward_world_|[^o]|o[^n])'
libonward_world_la_LDFLAGS = $(shared_ldflags) $(MPI_LIBS) $(world_exports)
libonward_world_la_SOURCES = \
	src/mpi/world_calls.c \
	src/mpi/world_calls.h \
	src/preload/files/wrap_exec.c \
	src/fixed_ranks/world/device_memory.c \
	src/fixed_ranks/world/device_memory.h \
	src/fixed_ranks/world/drilled.c \
	src/fixed_ranks/world/drilled.h \
	src/fixed_ranks/world/hand_over.c \
	src/fixed_ranks/world/hand_over.h \
	src/fixed_ranks/world/items.c \
	src/fixed_ranks/world/items.h \
	src/fixed_ranks/world/libraries.c \
	src/fixed_ranks/world/libraries.h \
	src/fixed_ranks/world/outputs.c \
	src/fixed_ranks/world/outputs.h \
	src/fixed_ranks/world/own_member.c \
	src/fixed_ranks/world/own_transcript.c \
	src/fixed_ranks/world/own_transcript.h \
	src/fixed_ranks/world/phases.c \
	src/fixed_ranks/world/phases.h \
	src/fixed_ranks/world/repeated_output.c \
	src/fixed_ranks/world/repeated_output.h \
	src/fixed_ranks/world/units.c \
	src/fixed_ranks/world/units.h
