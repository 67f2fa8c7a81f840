include src/apps/gang/verbs/files.mk
# onward-gang: a command once a rank.
onward_gang_CPPFLAGS = $(librankcommand_la_CPPFLAGS)
onward_gang_LDADD = libframe.la librankcommand.la $(onward_parts) $(MPI_LIBS)
onward_gang_SOURCES = \
	src/apps/gang/gang.h \
	src/apps/gang/gang_control.c \
	src/apps/gang/gang_kind.h \
	src/apps/gang/gang_worker.c \
	src/apps/gang/main.c
