# src/runtime/member: what every member has: its handle on the task, its options, the watchdog.
libruntime_la_SOURCES += \
	src/runtime/member/bell.c \
	src/runtime/member/bell.h \
	src/runtime/member/deferred_signals.c \
	src/runtime/member/deferred_signals.h \
	src/runtime/member/fault.c \
	src/runtime/member/fault.h \
	src/runtime/member/handle.c \
	src/runtime/member/handle.h \
	src/runtime/member/libc_wrapper.h \
	src/runtime/member/lost_hosts.c \
	src/runtime/member/lost_hosts.h \
	src/runtime/member/marks.c \
	src/runtime/member/marks.h \
	src/runtime/member/messages.h \
	src/runtime/member/mpi_ports.c \
	src/runtime/member/mpirun_status.c \
	src/runtime/member/mpirun_status.h \
	src/runtime/member/occupant.h \
	src/runtime/member/opened_files.c \
	src/runtime/member/opened_files.h \
	src/runtime/member/options.c \
	src/runtime/member/options.h \
	src/runtime/member/seats.c \
	src/runtime/member/seats.h \
	src/runtime/member/served.c \
	src/runtime/member/served.h \
	src/runtime/member/settings.c \
	src/runtime/member/settings.h \
	src/runtime/member/stopwatch.c \
	src/runtime/member/stopwatch.h \
	src/runtime/member/watchdog.c \
	src/runtime/member/watchdog.h
