# onward: the command; core, store, base, never MPI.
liblaunch_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(store_cflags) \
	-DONWARD_BINDIR='"$(bindir)"' -DONWARD_LIBEXECDIR='"$(libexecdir)"' -DONWARD_DATADIR='"$(pkgdatadir)"' \
	-DONWARD_MANDIR='"$(mandir)"' -DONWARD_MPIRUN='"$(MPIRUN)"'
liblaunch_la_LIBADD = libimport.la -lm
liblaunch_la_SOURCES =
include src/launch/base/files.mk
include src/launch/view/files.mk
include src/launch/hosts/files.mk
include src/launch/batch/files.mk
include src/launch/slurm/files.mk
include src/launch/pbs/files.mk
include src/launch/lsf/files.mk
include src/launch/options/files.mk
include src/launch/detect/files.mk
include src/launch/supervise/files.mk
include src/launch/verbs/files.mk
include src/launch/doctor/files.mk
include src/launch/drill/files.mk
include src/launch/report/files.mk
include src/launch/top/files.mk
# onward-host: what the launcher wants done on a host, run there through the agent.
onward_host_CPPFLAGS = $(liblaunch_la_CPPFLAGS)
onward_host_LDADD = $(onward_LDADD)
onward_host_SOURCES = src/launch/verbs/host_main.c
# onward-rank: the parent of the program of one rank. It is started once a rank, so it links no more than
# it needs.
onward_rank_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(JANSSON_CFLAGS)
onward_rank_LDADD = libbase.la $(JANSSON_LIBS)
onward_rank_SOURCES = \
	src/launch/base/child.c \
	src/launch/base/child.h \
	src/launch/base/processes.c \
	src/launch/base/processes.h \
	src/launch/hosts/rank_main.c \
	src/launch/hosts/rank_report.c \
	src/launch/hosts/rank_report.h \
	src/launch/hosts/ranks.c \
	src/launch/hosts/ranks.h \
	src/launch/base/say.c \
	src/launch/base/say.h \
	src/store/io/file.c \
	src/store/io/file.h
