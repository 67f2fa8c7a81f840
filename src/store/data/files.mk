# src/store/data: what users bring and take away: import, reader, results. The import is a library of its
# own, since libonward has no use for it.
noinst_LTLIBRARIES += libimport.la
libimport_la_CPPFLAGS = $(libstore_la_CPPFLAGS) $(UTF8PROC_CFLAGS)
libimport_la_CFLAGS = $(libstore_la_CFLAGS)
libimport_la_LIBADD = $(UTF8PROC_LIBS)
libimport_la_SOURCES = \
	src/store/data/import.c \
	src/store/data/import.h \
	src/store/data/import_classes.c \
	src/store/data/import_classes.h \
	src/store/data/import_columns.c \
	src/store/data/import_csv.c \
	src/store/data/import_element.c \
	src/store/data/import_element.h \
	src/store/data/import_field.c \
	src/store/data/import_field.h \
	src/store/data/import_idx.c \
	src/store/data/import_internal.h \
	src/store/data/import_rows.c \
	src/store/data/import_rows.h \
	src/store/data/import_sample.c \
	src/store/data/import_scale.c \
	src/store/data/import_scale.h \
	src/store/data/import_table.c \
	src/store/data/import_table.h \
	src/store/data/import_target.c \
	src/store/data/import_text.c \
	src/store/data/import_text.h \
	src/store/data/import_texts.c \
	src/store/data/import_texts.h \
	src/store/data/import_wanted.c
libstore_la_SOURCES += \
	src/store/data/reader.c \
	src/store/data/reader.h \
	src/store/data/reader_ahead.c \
	src/store/data/reader_ahead.h \
	src/store/data/reader_check.c \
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
