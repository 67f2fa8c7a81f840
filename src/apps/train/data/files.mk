# src/apps/train/data: reads data files.
libimport_la_SOURCES += \
	src/apps/train/data/reader.c \
	src/apps/train/data/reader.h \
	src/apps/train/data/reader_check.c \
	src/apps/train/data/reader_internal.h \
	src/apps/train/data/reader_marks.c \
	src/apps/train/data/reader_marks.h \
	src/apps/train/data/reader_open.c \
	src/apps/train/data/reader_scale.c \
	src/apps/train/data/reader_streams.c \
	src/apps/train/data/reader_streams.h
