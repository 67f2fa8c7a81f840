# src/host/relay: onward-relay, the MPI member that stands in for a resident program.
libexec_PROGRAMS += onward-relay
onward_relay_CPPFLAGS = -D_GNU_SOURCE $(includes) $(MPI_CFLAGS) $(store_cflags)
onward_relay_LDADD = libhost.la $(onward_parts) $(MPI_LIBS)
onward_relay_SOURCES = \
	src/host/relay/calls.c \
	src/host/relay/declaration.c \
	src/host/relay/declaration.h \
	src/host/relay/forks.c \
	src/host/relay/keeper_link.c \
	src/host/relay/kept_calls.c \
	src/host/relay/relay.c \
	src/host/relay/relay.h
