# libfarmfiles: the parts of a farm that need no MPI, and that the command onward shares.
noinst_LTLIBRARIES += libfarmfiles.la libfarm.la
libfarmfiles_la_CPPFLAGS = $(libhost_la_CPPFLAGS)
libfarmfiles_la_SOURCES =
include src/apps/farm/schedule/files.mk
include src/apps/farm/commands/files.mk
include src/apps/farm/journal/files.mk
include src/apps/farm/verbs/files.mk
# onward-farm: commands, run by workers. All but main() is a library, which the tests link.
libfarm_la_CPPFLAGS = -D_GNU_SOURCE $(includes) $(MPI_CFLAGS) $(JANSSON_CFLAGS)
libfarm_la_LIBADD = libfarmfiles.la libframe.la libhost.la
libfarm_la_SOURCES = \
	src/apps/farm/farm.h \
	src/apps/farm/farm_appends.c \
	src/apps/farm/farm_appends.h \
	src/apps/farm/farm_command.c \
	src/apps/farm/farm_command.h \
	src/apps/farm/farm_control.c \
	src/apps/farm/farm_control.h \
	src/apps/farm/farm_h5.c \
	src/apps/farm/farm_kind.h \
	src/apps/farm/farm_members.c \
	src/apps/farm/farm_result.c \
	src/apps/farm/farm_result.h \
	src/apps/farm/farm_worker.c \
	src/apps/farm/farm_worker.h
onward_farm_CPPFLAGS = $(libfarm_la_CPPFLAGS)
onward_farm_LDADD = libfarm.la $(onward_parts) $(MPI_LIBS)
onward_farm_SOURCES = src/apps/farm/main.c
