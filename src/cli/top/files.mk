# src/cli/top: a live view of tasks in the terminal.
libcli_la_SOURCES += \
	src/cli/top/ask.c \
	src/cli/top/ask.h \
	src/cli/top/plot.c \
	src/cli/top/plot.h \
	src/cli/top/screen.c \
	src/cli/top/screen.h \
	src/cli/top/task_view.c \
	src/cli/top/task_view.h \
	src/cli/top/task_view_draw.c \
	src/cli/top/terminal.c \
	src/cli/top/terminal.h \
	src/cli/top/verb_top.c
