# src/runtime/worker: a member that works: steps, sums, orders, its end.
libruntime_la_SOURCES += \
	src/runtime/worker/deal.c \
	src/runtime/worker/deal.h \
	src/runtime/worker/delay.c \
	src/runtime/worker/delay.h \
	src/runtime/worker/ending.c \
	src/runtime/worker/ending.h \
	src/runtime/worker/in_step.c \
	src/runtime/worker/kept_shards.c \
	src/runtime/worker/kept_shards.h \
	src/runtime/worker/leave.c \
	src/runtime/worker/leave.h \
	src/runtime/worker/nan_look.c \
	src/runtime/worker/nan_look.h \
	src/runtime/worker/pieces.c \
	src/runtime/worker/pieces.h \
	src/runtime/worker/roll_call.c \
	src/runtime/worker/roll_call.h \
	src/runtime/worker/speed.c \
	src/runtime/worker/speed.h \
	src/runtime/worker/step_errors.c \
	src/runtime/worker/step_errors.h \
	src/runtime/worker/sums.c \
	src/runtime/worker/sums.h \
	src/runtime/worker/turns.c \
	src/runtime/worker/turns.h \
	src/runtime/worker/worker.c \
	src/runtime/worker/worker.h \
	src/runtime/worker/worker_checkpoint.c \
	src/runtime/worker/worker_checkpoint.h
