# src/mpi: the only user of MPI.
libonwardmpi_la_CPPFLAGS = $(includes) $(MPI_CFLAGS)
libonwardmpi_la_LIBADD = $(MPI_LIBS)
libonwardmpi_la_SOURCES = \
	src/mpi/meeting.c \
	src/mpi/meeting.h \
	src/mpi/outbox.c \
	src/mpi/outbox.h \
	src/mpi/pmix_calls.c \
	src/mpi/pmix_calls.h \
	src/mpi/program_calls.c \
	src/mpi/program_calls.h \
	src/mpi/setup_record.c \
	src/mpi/setup_record.h \
	src/mpi/sum_exchange.c \
	src/mpi/sum_exchange.h \
	src/mpi/sum_messages.c \
	src/mpi/sum_messages.h \
	src/mpi/sum_rounds.c \
	src/mpi/sum_rounds.h \
	src/mpi/team_calls.c \
	src/mpi/team_calls.h \
	src/mpi/transport.c \
	src/mpi/transport.h \
	src/mpi/transport_end.c \
	src/mpi/transport_gates.c \
	src/mpi/transport_internal.h \
	src/mpi/transport_join.c \
	src/mpi/transport_spawn.c \
	src/mpi/transport_state.c \
	src/mpi/transport_world.c \
	src/mpi/ulfm.h \
	src/mpi/yielding.c \
	src/mpi/yielding.h
# The wrappers of MPI's functions are for users' programs. onward's own programs do without them.
noinst_LTLIBRARIES += libintercept.la
libintercept_la_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS)
libintercept_la_SOURCES = src/mpi/intercept.c src/mpi/intercept.h src/mpi/intercept.awk
nodist_libintercept_la_SOURCES = intercepted.c
intercepted.c: src/mpi/intercept.awk src/mpi/intercept.c config.h
	$(AM_V_GEN)echo '#include <mpi.h>' | $(CC) -std=gnu11 $(CPPFLAGS) $(MPI_CFLAGS) -E -P -x c - | \
		$(AWK) -f $(srcdir)/src/mpi/intercept.awk $(srcdir)/src/mpi/intercept.c - >$@.new && mv $@.new $@
# onward-probe: says whether MPI and ULFM really work here (onward doctor runs it under mpirun).
onward_probe_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS)
onward_probe_LDADD = libonwardmpi.la libbase.la $(MPI_LIBS) -lpthread
onward_probe_SOURCES = src/mpi/probe.c
