# src/host/setup: what a program gets as it starts: its standard input, its cores and its local rank.
libhost_la_SOURCES += \
	src/host/setup/container.c \
	src/host/setup/container.h \
	src/host/setup/core_sets.c \
	src/host/setup/core_sets.h \
	src/host/setup/local_ranks.c \
	src/host/setup/local_ranks.h \
	src/host/setup/stored_input.c \
	src/host/setup/stored_input.h
