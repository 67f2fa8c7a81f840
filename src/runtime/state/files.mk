# src/runtime/state: the program's arrays: where they are kept, copies on hosts, shards on their way to a checkpoint.
libruntime_la_SOURCES += \
	src/runtime/state/copies.c \
	src/runtime/state/copies.h \
	src/runtime/state/copies_bring.c \
	src/runtime/state/copies_bring_own.c \
	src/runtime/state/copies_faults.c \
	src/runtime/state/copies_faults.h \
	src/runtime/state/copies_files.c \
	src/runtime/state/copies_files.h \
	src/runtime/state/copies_flight.c \
	src/runtime/state/copies_flight.h \
	src/runtime/state/copies_room.c \
	src/runtime/state/copies_room.h \
	src/runtime/state/held.c \
	src/runtime/state/held.h \
	src/runtime/state/host_room.c \
	src/runtime/state/host_room.h \
	src/runtime/state/kept.c \
	src/runtime/state/kept.h \
	src/runtime/state/own_state.c \
	src/runtime/state/own_state.h \
	src/runtime/state/read_only.c \
	src/runtime/state/read_only.h \
	src/runtime/state/refusals.c \
	src/runtime/state/refusals.h \
	src/runtime/state/saving.c \
	src/runtime/state/saving.h \
	src/runtime/state/shards.c \
	src/runtime/state/shards.h \
	src/runtime/state/slots.c \
	src/runtime/state/slots.h \
	src/runtime/state/snapshot_files.c \
	src/runtime/state/snapshot_files.h \
	src/runtime/state/state.c \
	src/runtime/state/state.h
