# src/core: decisions; no MPI, no HDF5, no I/O.
libcore_la_SOURCES = \
	src/core/controller.c \
	src/core/controller.h \
	src/core/controller_change.c \
	src/core/controller_check.c \
	src/core/controller_checkpoint.c \
	src/core/controller_decide.c \
	src/core/controller_end.c \
	src/core/controller_request.c \
	src/core/controller_save.c \
	src/core/controller_state.h \
	src/core/copyset.c \
	src/core/copyset.h \
	src/core/interval.c \
	src/core/interval.h \
	src/core/lineup.c \
	src/core/lineup.h \
	src/core/place.c \
	src/core/place.h \
	src/core/place_index.c \
	src/core/place_index.h \
	src/core/policy.c \
	src/core/policy.h \
	src/core/restore.c \
	src/core/restore.h \
	src/core/rhythm.c \
	src/core/rhythm.h \
	src/core/roster.c \
	src/core/roster.h \
	src/core/sumplan.c \
	src/core/sumplan.h \
	src/core/sumtree.c \
	src/core/sumtree.h \
	src/core/verdict.c \
	src/core/verdict.h
include src/core/supervisor/files.mk
