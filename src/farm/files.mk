# onward-farm: commands, run by workers; include/onward.h, and the core's queue and store's files. All
# but main() is a library, which the tests link.
libfarm_la_CPPFLAGS = -D_GNU_SOURCE $(includes) \
	$(MPI_CFLAGS) $(JANSSON_CFLAGS)
libfarm_la_SOURCES = \
	src/farm/farm.h \
	src/farm/farm_command.c \
	src/farm/farm_command.h \
	src/farm/farm_control.c \
	src/farm/farm_control.h \
	src/farm/farm_h5.c \
	src/farm/farm_members.c \
	src/farm/farm_result.c \
	src/farm/farm_result.h \
	src/farm/farm_worker.c \
	src/farm/farm_worker.h \
	src/farm/keeper.c \
	src/farm/keeper.h \
	src/farm/keeper_environment.c \
	src/farm/keeper_internal.h \
	src/farm/keeper_limits.c \
	src/farm/keeper_output.c \
	src/farm/keeper_output.h \
	src/farm/keeper_run.c \
	src/farm/keeper_serve.c \
	src/farm/keeper_socket.c \
	src/farm/keeper_spawn.c \
	src/farm/keeper_spawn.h \
	src/farm/member.c \
	src/farm/member.h \
	src/launch/base/processes.c \
	src/launch/base/processes.h
onward_farm_CPPFLAGS = $(libfarm_la_CPPFLAGS)
onward_farm_LDADD = libfarm.la $(onward_parts) $(MPI_LIBS)
onward_farm_SOURCES = src/farm/main.c
include src/farm/commands/files.mk
include src/farm/journal/files.mk
liblaunch_la_SOURCES += \
	src/farm/farm_again.c \
	src/farm/farm_again.h \
	src/farm/farm_conclude.c \
	src/farm/farm_conclude.h \
	src/farm/farm_foreign.c \
	src/farm/farm_foreign.h \
	src/farm/farm_options.c \
	src/farm/farm_options.h \
	src/farm/farm_script.c \
	src/farm/farm_script.h \
	src/farm/farm_stream.c \
	src/farm/farm_stream.h
