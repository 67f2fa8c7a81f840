# src/mpi: the only user of MPI.
libonwardmpi_la_CPPFLAGS = $(includes) $(MPI_CFLAGS)
libonwardmpi_la_LIBADD = $(MPI_LIBS)
libonwardmpi_la_SOURCES = \
	src/mpi/meeting.c \
	src/mpi/meeting.h \
	src/mpi/outbox.c \
	src/mpi/outbox.h \
	src/mpi/sum_exchange.c \
	src/mpi/sum_exchange.h \
	src/mpi/sum_messages.c \
	src/mpi/sum_messages.h \
	src/mpi/sum_rounds.c \
	src/mpi/sum_rounds.h \
	src/mpi/transport.c \
	src/mpi/transport.h \
	src/mpi/transport_end.c \
	src/mpi/transport_gates.c \
	src/mpi/transport_internal.h \
	src/mpi/transport_join.c \
	src/mpi/transport_spawn.c \
	src/mpi/transport_state.c \
	src/mpi/transport_world.c \
	src/mpi/ulfm.h
# onward-probe: says whether MPI and ULFM really work here (onward doctor runs it under mpirun).
onward_probe_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS)
onward_probe_LDADD = libonwardmpi.la libbase.la $(MPI_LIBS) -lpthread
onward_probe_SOURCES = src/mpi/probe.c
