# src/cli/start: turns a verb's options into a supervised task, and reports its end.
libcli_la_SOURCES += \
	src/cli/start/detach.c \
	src/cli/start/detach.h \
	src/cli/start/ending.c \
	src/cli/start/ending.h \
	src/cli/start/follower.c \
	src/cli/start/follower.h \
	src/cli/start/growing_job.c \
	src/cli/start/growing_job.h \
	src/cli/start/successor.c \
	src/cli/start/successor.h \
	src/cli/start/gang_hosts.c \
	src/cli/start/gang_hosts.h \
	src/cli/start/plain_run.c \
	src/cli/start/plain_run.h \
	src/cli/start/refused_start.c \
	src/cli/start/refused_start.h \
	src/cli/start/script_start.c \
	src/cli/start/script_start.h \
	src/cli/start/settings.c \
	src/cli/start/settings.h \
	src/cli/start/start.c \
	src/cli/start/start.h \
	src/cli/start/start_line.c \
	src/cli/start/start_line.h
