# src/host/setup: what a program gets as it starts: its standard input and its cores.
libhost_la_SOURCES += \
	src/host/setup/container.c \
	src/host/setup/container.h \
	src/host/setup/core_sets.c \
	src/host/setup/core_sets.h \
	src/host/setup/stored_input.c \
	src/host/setup/stored_input.h
