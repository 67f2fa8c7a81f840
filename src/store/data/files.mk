# src/store/data: reads data files, and writes and reads results.
libstore_la_SOURCES += \
	src/store/data/reader.c \
	src/store/data/reader.h \
	src/store/data/reader_ahead.c \
	src/store/data/reader_ahead.h \
	src/store/data/reader_check.c \
	src/store/data/reader_chunks.c \
	src/store/data/reader_chunks.h \
	src/store/data/reader_direct.c \
	src/store/data/reader_direct.h \
	src/store/data/reader_internal.h \
	src/store/data/reader_open.c \
	src/store/data/reader_scale.c \
	src/store/data/reader_streams.c \
	src/store/data/reader_streams.h \
	src/store/data/result.c \
	src/store/data/result.h \
	src/store/data/result_names.c \
	src/store/data/result_names.h \
	src/store/data/result_read.c \
	src/store/data/result_read.h
