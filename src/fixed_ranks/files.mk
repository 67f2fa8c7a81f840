# onward-torchrun: the member that saves the states of fixed ranks.
libexec_PROGRAMS += onward-torchrun
onward_torchrun_CPPFLAGS = -D_GNU_SOURCE $(libruntime_la_CPPFLAGS)
onward_torchrun_LDADD = libgang.la $(onward_parts) $(MPI_LIBS)
onward_torchrun_SOURCES = \
	src/fixed_ranks/failure.c \
	src/fixed_ranks/failure.h \
	src/fixed_ranks/main.c \
	src/fixed_ranks/member.c \
	src/fixed_ranks/member.h \
	src/fixed_ranks/member_state.h \
	src/fixed_ranks/news.c \
	src/fixed_ranks/news.h \
	src/fixed_ranks/placement.c \
	src/fixed_ranks/placement.h \
	src/fixed_ranks/protocol.h \
	src/fixed_ranks/rank_process.c \
	src/fixed_ranks/rank_process.h \
	src/fixed_ranks/rank_watch.c \
	src/fixed_ranks/rank_watch.h \
	src/fixed_ranks/retries.c \
	src/fixed_ranks/retries.h \
	src/fixed_ranks/room.c \
	src/fixed_ranks/room.h \
	src/fixed_ranks/snapshot.c \
	src/fixed_ranks/snapshot.h \
	src/fixed_ranks/snapshot_files.c \
	src/fixed_ranks/snapshot_files.h \
	src/fixed_ranks/step_counter.h \
	src/fixed_ranks/weights.c \
	src/fixed_ranks/weights.h \
	src/fixed_ranks/step_rank.c \
	src/fixed_ranks/step_rank.h
