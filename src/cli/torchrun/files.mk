# src/cli/torchrun: torchrun's command line.
libcli_la_SOURCES += \
	src/cli/torchrun/torchrun_line.c \
	src/cli/torchrun/torchrun_line.h \
	src/cli/torchrun/torchrun_nodes.c \
	src/cli/torchrun/torchrun_nodes.h \
	src/cli/torchrun/torchrun_options.c \
	src/cli/torchrun/torchrun_options.h \
	src/cli/torchrun/torchrun_script.c \
	src/cli/torchrun/torchrun_script.h
