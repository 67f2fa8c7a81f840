# onward-gang: a command once a rank; include/onward.h, and the farm's keeper.
onward_gang_CPPFLAGS = $(libfarm_la_CPPFLAGS)
onward_gang_LDADD = libfarm.la $(onward_parts) $(MPI_LIBS)
onward_gang_SOURCES = \
	src/gang/gang.h \
	src/gang/gang_command.c \
	src/gang/gang_command.h \
	src/gang/gang_control.c \
	src/gang/gang_tee.c \
	src/gang/gang_tee.h \
	src/gang/gang_worker.c \
	src/gang/main.c
liblaunch_la_SOURCES += \
	src/gang/gang_conclude.c \
	src/gang/gang_conclude.h
