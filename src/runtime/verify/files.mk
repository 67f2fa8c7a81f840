# src/runtime/verify: silent data corruption: a processor that computes a wrong bit.
libruntime_la_SOURCES += \
	src/runtime/verify/verify.c \
	src/runtime/verify/verify.h \
	src/runtime/verify/verify_end.c \
	src/runtime/verify/verify_host.c \
	src/runtime/verify/verify_host.h \
	src/runtime/verify/verify_log.c \
	src/runtime/verify/verify_parts.h \
	src/runtime/verify/verify_replicas.c \
	src/runtime/verify/verify_state.c \
	src/runtime/verify/verify_trial.c
