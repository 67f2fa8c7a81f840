# src/base: errors, messages, clocks and processes.
libbase_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes)
libbase_la_CFLAGS = $(AM_CFLAGS) -fopenmp-simd -Wno-pass-failed
libbase_la_SOURCES = \
	src/base/background.c \
	src/base/background.h \
	src/base/beat.c \
	src/base/beat.h \
	src/base/beat_sender.c \
	src/base/beat_sender.h \
	src/base/cell.c \
	src/base/cell.h \
	src/base/clock.c \
	src/base/clock.h \
	src/base/digests.h \
	src/base/error.c \
	src/base/error.h \
	src/base/grow.h \
	src/base/heart.c \
	src/base/heart.h \
	src/base/inject.c \
	src/base/inject.h \
	src/base/idle.c \
	src/base/idle.h \
	src/base/job_step.h \
	src/base/mounts.h \
	src/base/old_libc.h \
	src/base/ports.c \
	src/base/ports.h \
	src/base/keeper_call.c \
	src/base/keeper_call.h \
	src/base/match.h \
	src/base/memory.c \
	src/base/memory.h \
	src/base/pages.c \
	src/base/pages.h \
	src/base/portable.c \
	src/base/portable.h \
	src/base/process.c \
	src/base/process.h \
	src/base/quote.c \
	src/base/quote.h \
	src/base/resident.h \
	src/base/sandbox.h \
	src/base/say.c \
	src/base/say.h \
	src/base/shield.h \
	src/base/signal_handler.c \
	src/base/signal_handler.h \
	src/base/spawned.c \
	src/base/spawned.h \
	src/base/stack_dump.c \
	src/base/stack_dump.h \
	src/base/told.h \
	src/base/vectors.c \
	src/base/vectors.h \
	src/base/words.h
include src/base/process/files.mk
