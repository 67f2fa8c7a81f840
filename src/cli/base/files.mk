# src/cli/base: what every verb needs: options, help and the pager.
libcli_la_SOURCES += \
	src/cli/base/help.c \
	src/cli/base/help.h \
	src/cli/base/json_output.c \
	src/cli/base/json_output.h \
	src/cli/base/nearest.c \
	src/cli/base/nearest.h \
	src/cli/base/option_list.c \
	src/cli/base/option_list.h \
	src/cli/base/options.c \
	src/cli/base/options.h
