# src/cli/options: what a verb that launches a task was asked for.
libcli_la_SOURCES += \
	src/cli/options/launch_options.c \
	src/cli/options/launch_options.h \
	src/cli/options/mpirun_arguments.c \
	src/cli/options/mpirun_arguments.h
