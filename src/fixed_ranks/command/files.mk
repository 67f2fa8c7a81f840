# src/fixed_ranks/command: one rank's command, with the environment and the output of torchrun.
noinst_LTLIBRARIES += librankcommand.la
librankcommand_la_CPPFLAGS = -D_GNU_SOURCE $(includes) $(MPI_CFLAGS) $(JANSSON_CFLAGS)
librankcommand_la_LIBADD = libhost.la
librankcommand_la_SOURCES = \
	src/fixed_ranks/command/rank_address.c \
	src/fixed_ranks/command/rank_address.h \
	src/fixed_ranks/command/rank_command.c \
	src/fixed_ranks/command/rank_command.h \
	src/fixed_ranks/command/rank_logs.c \
	src/fixed_ranks/command/rank_logs.h \
	src/fixed_ranks/command/rank_options.c \
	src/fixed_ranks/command/rank_options.h \
	src/fixed_ranks/command/rank_settings.h \
	src/fixed_ranks/command/rank_streams.h \
	src/fixed_ranks/command/rank_tee.c \
	src/fixed_ranks/command/rank_tee.h
