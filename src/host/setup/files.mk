# src/host/setup: what a program gets as it starts: its standard input, its cores and its local rank.
libhost_la_SOURCES += \
	src/host/setup/container.c \
	src/host/setup/container.h \
	src/host/setup/core_sets.c \
	src/host/setup/core_sets.h \
	src/host/setup/local_ranks.c \
	src/host/setup/local_ranks.h \
	src/host/setup/own_mpi.c \
	src/host/setup/own_mpi.h \
	src/host/setup/stored_input.c \
	src/host/setup/stored_input.h
# Only a wheel installs this program (packaging/pip/portable.py).
noinst_PROGRAMS = onward-own-mpi
onward_own_mpi_CPPFLAGS = $(libhost_la_CPPFLAGS)
onward_own_mpi_LDADD = libhost.la libbase.la
onward_own_mpi_SOURCES = src/host/setup/own_mpi_main.c
