# src/cli/view: what a person sees of a task.
libcli_la_SOURCES += \
	src/cli/view/answer.c \
	src/cli/view/answer.h \
	src/cli/view/display.c \
	src/cli/view/display.h \
	src/cli/view/progress.c \
	src/cli/view/progress.h \
	src/cli/view/rank_story.c \
	src/cli/view/rank_story.h \
	src/cli/view/task_viewer.c \
	src/cli/view/task_viewer.h
