# src/cli/farm: the launcher's part of a farm and of a gang.
libcli_la_SOURCES += \
	src/cli/farm/farm_conclude.c \
	src/cli/farm/farm_conclude.h \
	src/cli/farm/farm_foreign.c \
	src/cli/farm/farm_foreign.h \
	src/cli/farm/farm_options.c \
	src/cli/farm/farm_options.h \
	src/cli/farm/gang_conclude.c \
	src/cli/farm/gang_conclude.h \
	src/cli/farm/torchrun_nodes.c \
	src/cli/farm/torchrun_nodes.h \
	src/cli/farm/torchrun_options.c \
	src/cli/farm/torchrun_options.h \
	src/cli/farm/torchrun_script.c \
	src/cli/farm/torchrun_script.h
