# src/launch/outputs: a line's files, logs and folders through the allocations of its job.
liblaunch_la_SOURCES += \
	src/launch/outputs/folder_names.c \
	src/launch/outputs/folder_names.h \
	src/launch/outputs/line_files.c \
	src/launch/outputs/line_files.h \
	src/launch/outputs/transcript.c \
	src/launch/outputs/transcript.h
