# src/store/import: converts IDX and CSV files into data files. A library of its own: libonward does not need it.
noinst_LTLIBRARIES += libimport.la
libimport_la_CPPFLAGS = $(libstore_la_CPPFLAGS) $(UTF8PROC_CFLAGS)
libimport_la_CFLAGS = $(libstore_la_CFLAGS)
libimport_la_LIBADD = $(UTF8PROC_LIBS)
libimport_la_SOURCES = \
	src/store/import/import.c \
	src/store/import/import.h \
	src/store/import/import_classes.c \
	src/store/import/import_classes.h \
	src/store/import/import_columns.c \
	src/store/import/import_csv.c \
	src/store/import/import_field.c \
	src/store/import/import_field.h \
	src/store/import/import_idx.c \
	src/store/import/import_internal.h \
	src/store/import/import_rows.c \
	src/store/import/import_rows.h \
	src/store/import/import_sample.c \
	src/store/import/import_scale.c \
	src/store/import/import_scale.h \
	src/store/import/import_table.c \
	src/store/import/import_table.h \
	src/store/import/import_target.c \
	src/store/import/import_text.c \
	src/store/import/import_text.h \
	src/store/import/import_texts.c \
	src/store/import/import_texts.h \
	src/store/import/import_wanted.c
