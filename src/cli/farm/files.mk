# src/cli/farm: the launcher's part of a farm.
libcli_la_SOURCES += \
	src/cli/farm/farm_conclude.c \
	src/cli/farm/farm_conclude.h \
	src/cli/farm/farm_foreign.c \
	src/cli/farm/farm_foreign.h \
	src/cli/farm/farm_options.c \
	src/cli/farm/farm_options.h
