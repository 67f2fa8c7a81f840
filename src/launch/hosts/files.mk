# src/launch/hosts: which hosts, the links to their keepers, and the command of mpirun for them.
liblaunch_la_SOURCES += \
	src/launch/hosts/allot.c \
	src/launch/hosts/allot.h \
	src/launch/hosts/board.c \
	src/launch/hosts/board.h \
	src/launch/hosts/command.c \
	src/launch/hosts/command.h \
	src/launch/hosts/dialect.c \
	src/launch/hosts/dialect.h \
	src/launch/hosts/host_names.c \
	src/launch/hosts/host_names.h \
	src/launch/hosts/host_order.c \
	src/launch/hosts/host_order.h \
	src/launch/hosts/host_watch.c \
	src/launch/hosts/host_watch.h \
	src/launch/hosts/hosts.c \
	src/launch/hosts/hosts.h \
	src/launch/hosts/keepers.c \
	src/launch/hosts/keepers.h \
	src/launch/hosts/link.c \
	src/launch/hosts/link.h \
	src/launch/hosts/mpi_probe.c \
	src/launch/hosts/mpi_probe.h \
	src/launch/hosts/mpirun_choice.c \
	src/launch/hosts/mpirun_choice.h \
	src/launch/hosts/network.c \
	src/launch/hosts/network.h \
	src/launch/hosts/places.c \
	src/launch/hosts/places.h \
	src/launch/hosts/places_find.c \
	src/launch/hosts/places_text.c
