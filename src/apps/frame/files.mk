# src/apps/frame: what the members of a farm and of a gang have in common.
noinst_LTLIBRARIES += libframe.la
libframe_la_CPPFLAGS = -D_GNU_SOURCE $(includes) $(MPI_CFLAGS)
libframe_la_SOURCES = \
	src/apps/frame/member.c \
	src/apps/frame/member.h
