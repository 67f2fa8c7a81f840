# src/block: libonward-block, which programs with onward_world.h link. It links no MPI.
lib_LTLIBRARIES += libonward-block.la
libonward_block_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(store_cflags)
libonward_block_la_LIBADD = libfiles.la libbase.la $(JANSSON_LIBS)
libonward_block_la_LDFLAGS = $(shared_ldflags) $(world_exports)
libonward_block_la_SOURCES = \
	src/block/member_link.c \
	src/block/member_link.h \
	src/block/mpi_lifetime.c \
	src/block/mpi_lifetime.h \
	src/block/part.c \
	src/block/part.h \
	src/block/step_member.c \
	src/host/programs/wire.c \
	src/mpi/any_mpi.c \
	src/mpi/any_mpi.h \
	src/world/device_memory.c \
	src/world/drilled.c \
	src/world/hand_over.c \
	src/world/items.c \
	src/world/libraries.c \
	src/world/outputs.c \
	src/world/own_transcript.c \
	src/world/phases.c \
	src/world/repeated_output.c \
	src/world/units.c
