# src/cli/view: what a person sees of a task.
libcli_la_SOURCES += \
	src/cli/view/answer.c \
	src/cli/view/answer.h
