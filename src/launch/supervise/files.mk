# src/launch/supervise: carries out what the supervisor decides, and tells it what has happened.
liblaunch_la_SOURCES += \
	src/launch/supervise/actions.c \
	src/launch/supervise/cause.c \
	src/launch/supervise/cause.h \
	src/launch/supervise/diagnosis.c \
	src/launch/supervise/diagnosis.h \
	src/launch/supervise/flush.c \
	src/launch/supervise/flush.h \
	src/launch/supervise/health.c \
	src/launch/supervise/health.h \
	src/launch/supervise/last_step.c \
	src/launch/supervise/last_step.h \
	src/launch/supervise/leadership.c \
	src/launch/supervise/leadership.h \
	src/launch/supervise/lost_hosts.c \
	src/launch/supervise/lost_hosts.h \
	src/launch/supervise/monitor.c \
	src/launch/supervise/monitor.h \
	src/launch/supervise/observe.c \
	src/launch/supervise/program_end.c \
	src/launch/supervise/program_end.h \
	src/launch/supervise/rank_ends.c \
	src/launch/supervise/rank_ends.h \
	src/launch/supervise/rehearsal.c \
	src/launch/supervise/rehearsal.h \
	src/launch/supervise/requests.c \
	src/launch/supervise/requests.h \
	src/launch/supervise/rollback.c \
	src/launch/supervise/rollback.h \
	src/launch/supervise/script_news.c \
	src/launch/supervise/script_news.h \
	src/launch/supervise/signals.c \
	src/launch/supervise/signals.h \
	src/launch/supervise/supervise.c \
	src/launch/supervise/supervise.h \
	src/launch/supervise/supervision.h
