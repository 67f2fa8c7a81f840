# src/apps/farm/commands: the commands of a farm, from what the user gives.
libfarmfiles_la_SOURCES += \
	src/apps/farm/commands/commands.c \
	src/apps/farm/commands/commands.h \
	src/apps/farm/commands/farm_input.c \
	src/apps/farm/commands/farm_input.h \
	src/apps/farm/commands/farm_reader.c \
	src/apps/farm/commands/farm_reader.h \
	src/apps/farm/commands/farm_template.c \
	src/apps/farm/commands/farm_template.h \
	src/apps/farm/commands/shell_cursor.h \
	src/apps/farm/commands/shell_scan.c \
	src/apps/farm/commands/shell_scan.h \
	src/apps/farm/commands/shell_scripts.c \
	src/apps/farm/commands/shell_scripts.h \
	src/apps/farm/commands/shell_values.c \
	src/apps/farm/commands/shell_values.h \
	src/apps/farm/commands/shell_word.c
