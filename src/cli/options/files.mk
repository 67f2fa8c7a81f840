# src/cli/options: what a verb that launches a task was asked for.
libcli_la_SOURCES += \
	src/cli/options/launch_arguments.c \
	src/cli/options/launch_arguments.h \
	src/cli/options/launch_options.h \
	src/cli/options/node_range.c \
	src/cli/options/node_range.h \
	src/cli/options/mpirun_arguments.c \
	src/cli/options/mpirun_arguments.h
