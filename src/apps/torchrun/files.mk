# onward-torchrun: the member that runs one rank of an unchanged script, and saves its state.
libexec_PROGRAMS += onward-torchrun
onward_torchrun_CPPFLAGS = -D_GNU_SOURCE $(libruntime_la_CPPFLAGS)
onward_torchrun_LDADD = libgang.la $(onward_parts) $(MPI_LIBS)
onward_torchrun_SOURCES = \
	src/apps/torchrun/main.c \
	src/apps/torchrun/member.c \
	src/apps/torchrun/member.h \
	src/apps/torchrun/news.c \
	src/apps/torchrun/news.h \
	src/apps/torchrun/placement.c \
	src/apps/torchrun/placement.h \
	src/apps/torchrun/protocol.h \
	src/apps/torchrun/rank_process.c \
	src/apps/torchrun/rank_process.h \
	src/apps/torchrun/retries.c \
	src/apps/torchrun/retries.h \
	src/apps/torchrun/room.c \
	src/apps/torchrun/room.h \
	src/apps/torchrun/snapshot.c \
	src/apps/torchrun/snapshot.h \
	src/apps/torchrun/snapshot_files.c \
	src/apps/torchrun/snapshot_files.h \
	src/apps/torchrun/step_counter.h \
	src/apps/torchrun/step_rank.c \
	src/apps/torchrun/step_rank.h
