# src/world: libonward-world, for programs that keep MPI_Init and MPI_COMM_WORLD. It contains the runtime.
lib_LTLIBRARIES += libonward-world.la
include_HEADERS += include/onward_world.h include/onward_world.f90
pkgconfig_DATA += src/world/onward-world.pc
libonward_world_la_CPPFLAGS = -D_GNU_SOURCE $(libruntime_la_CPPFLAGS)
libonward_world_la_LIBADD = libfiles.la $(libonward_la_LIBADD)
# All that is visible stays so, the wrappers of the C library too, but for the calls of onward.h.
world_exports = -export-symbols-regex '^(onward_world_|[^o]|o[^n])'
libonward_world_la_LDFLAGS = $(shared_ldflags) $(MPI_LIBS) $(world_exports)
libonward_world_la_SOURCES = \
	src/mpi/world_calls.c \
	src/mpi/world_calls.h \
	src/world/device_memory.c \
	src/world/device_memory.h \
	src/world/drilled.c \
	src/world/drilled.h \
	src/world/hand_over.c \
	src/world/hand_over.h \
	src/world/items.c \
	src/world/items.h \
	src/world/libraries.c \
	src/world/libraries.h \
	src/world/outputs.c \
	src/world/outputs.h \
	src/world/own_member.c \
	src/world/own_transcript.c \
	src/world/own_transcript.h \
	src/world/phases.c \
	src/world/phases.h \
	src/world/repeated_output.c \
	src/world/repeated_output.h \
	src/world/units.c \
	src/world/units.h
