# src/fixed_ranks/block: libonward-block, which programs with onward_world.h link. It links no MPI.
lib_LTLIBRARIES += libonward-block.la
libonward_block_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(store_cflags)
libonward_block_la_LIBADD = libfiles.la libbase.la $(JANSSON_LIBS)
libonward_block_la_LDFLAGS = $(shared_ldflags) $(world_exports)
libonward_block_la_SOURCES = \
	src/fixed_ranks/block/member_link.c \
	src/fixed_ranks/block/member_link.h \
	src/fixed_ranks/block/mpi_lifetime.c \
	src/fixed_ranks/block/mpi_lifetime.h \
	src/fixed_ranks/block/part.c \
	src/fixed_ranks/block/part.h \
	src/fixed_ranks/block/step_member.c \
	src/host/programs/wire.c \
	src/mpi/any_mpi.c \
	src/mpi/any_mpi.h \
	src/preload/files/wrap_exec.c \
	src/fixed_ranks/world/device_memory.c \
	src/fixed_ranks/world/drilled.c \
	src/fixed_ranks/world/hand_over.c \
	src/fixed_ranks/world/items.c \
	src/fixed_ranks/world/libraries.c \
	src/fixed_ranks/world/outputs.c \
	src/fixed_ranks/world/own_transcript.c \
	src/fixed_ranks/world/phases.c \
	src/fixed_ranks/world/repeated_output.c \
	src/fixed_ranks/world/units.c
