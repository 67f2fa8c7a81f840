# libgang: one rank's command, environment and output, which onward-torchrun shares.
noinst_LTLIBRARIES += libgang.la
libgang_la_CPPFLAGS = $(libfarm_la_CPPFLAGS)
libgang_la_LIBADD = libfarm.la
libgang_la_SOURCES = \
	src/apps/gang/gang.h \
	src/apps/gang/gang_address.c \
	src/apps/gang/gang_address.h \
	src/apps/gang/gang_command.c \
	src/apps/gang/gang_command.h \
	src/apps/gang/gang_logs.c \
	src/apps/gang/gang_logs.h \
	src/apps/gang/gang_options.c \
	src/apps/gang/gang_options.h \
	src/apps/gang/gang_streams.h \
	src/apps/gang/gang_tee.c \
	src/apps/gang/gang_tee.h
# onward-gang: a command once a rank; include/onward.h, and the farm's runner.
onward_gang_CPPFLAGS = $(libfarm_la_CPPFLAGS)
onward_gang_LDADD = libgang.la $(onward_parts) $(MPI_LIBS)
onward_gang_SOURCES = \
	src/apps/gang/gang_control.c \
	src/apps/gang/gang_worker.c \
	src/apps/gang/main.c
