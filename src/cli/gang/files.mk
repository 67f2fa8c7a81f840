# src/cli/gang: torchrun's command line, as onward gang and onward torchrun read it, and a gang's exit status.
libcli_la_SOURCES += \
	src/cli/gang/gang_conclude.c \
	src/cli/gang/gang_conclude.h \
	src/cli/gang/torchrun_nodes.c \
	src/cli/gang/torchrun_nodes.h \
	src/cli/gang/torchrun_options.c \
	src/cli/gang/torchrun_options.h \
	src/cli/gang/torchrun_script.c \
	src/cli/gang/torchrun_script.h
