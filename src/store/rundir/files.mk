# src/store/rundir: the run directory: status, events, requests, claims.
libstore_la_SOURCES += \
	src/store/rundir/health_record.c \
	src/store/rundir/health_record.h \
	src/store/rundir/lease.c \
	src/store/rundir/lease.h \
	src/store/rundir/nan_record.c \
	src/store/rundir/nan_record.h \
	src/store/rundir/run_file.c \
	src/store/rundir/run_file.h \
	src/store/rundir/rundir.c \
	src/store/rundir/rundir.h \
	src/store/rundir/rundir_claim.c \
	src/store/rundir/rundir_completion.c \
	src/store/rundir/rundir_completion.h \
	src/store/rundir/rundir_event.c \
	src/store/rundir/rundir_history.c \
	src/store/rundir/rundir_internal.h \
	src/store/rundir/rundir_life.c \
	src/store/rundir/rundir_members.c \
	src/store/rundir/rundir_request.c \
	src/store/rundir/rundir_request.h \
	src/store/rundir/rundir_status.c \
	src/store/rundir/rundir_trust.c \
	src/store/rundir/task_kind.c \
	src/store/rundir/task_kind.h \
	src/store/rundir/rundir_task.c \
	src/store/rundir/script_record.c \
	src/store/rundir/script_record.h
