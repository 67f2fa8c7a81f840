# onward-torchrun: the member that saves the states of fixed ranks.
libexec_PROGRAMS += onward-torchrun
onward_torchrun_CPPFLAGS = -D_GNU_SOURCE $(libruntime_la_CPPFLAGS)
onward_torchrun_LDADD = librankcommand.la $(onward_parts) $(MPI_LIBS)
onward_torchrun_SOURCES = \
	src/fixed_ranks/member/failure.c \
	src/fixed_ranks/member/failure.h \
	src/fixed_ranks/member/last_snapshot.c \
	src/fixed_ranks/member/last_snapshot.h \
	src/fixed_ranks/member/main.c \
	src/fixed_ranks/member/member.c \
	src/fixed_ranks/member/member.h \
	src/fixed_ranks/member/member_state.h \
	src/fixed_ranks/member/news.c \
	src/fixed_ranks/member/news.h \
	src/fixed_ranks/member/placement.c \
	src/fixed_ranks/member/placement.h \
	src/fixed_ranks/member/protocol.h \
	src/fixed_ranks/member/rank_process.c \
	src/fixed_ranks/member/rank_process.h \
	src/fixed_ranks/member/rank_start.c \
	src/fixed_ranks/member/rank_start.h \
	src/fixed_ranks/member/rank_watch.c \
	src/fixed_ranks/member/rank_watch.h \
	src/fixed_ranks/member/retries.c \
	src/fixed_ranks/member/retries.h \
	src/fixed_ranks/member/room.c \
	src/fixed_ranks/member/room.h \
	src/fixed_ranks/member/snapshot.c \
	src/fixed_ranks/member/snapshot.h \
	src/fixed_ranks/member/step_counter.h \
	src/fixed_ranks/member/timeouts.c \
	src/fixed_ranks/member/timeouts.h \
	src/fixed_ranks/member/weights.c \
	src/fixed_ranks/member/weights.h \
	src/fixed_ranks/member/step_rank.c \
	src/fixed_ranks/member/step_rank.h
