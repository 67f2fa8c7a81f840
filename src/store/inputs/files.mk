# src/store/inputs: what a task is computed from, and whether a start has the same.
libstore_la_SOURCES += \
	src/store/inputs/content.c \
	src/store/inputs/content.h \
	src/store/inputs/content_tree.c \
	src/store/inputs/content_tree.h \
	src/store/inputs/inputs.c \
	src/store/inputs/inputs.h \
	src/store/inputs/inputs_compare.c \
	src/store/inputs/inputs_internal.h \
	src/store/inputs/inputs_stored.c \
	src/store/inputs/read_files.c \
	src/store/inputs/read_files.h \
	src/store/inputs/unnamed_task.c \
	src/store/inputs/unnamed_task.h
