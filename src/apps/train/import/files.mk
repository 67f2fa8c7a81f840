# src/apps/train/import: converts IDX and CSV files into data files. A library of its own: libonward does not need it.
noinst_LTLIBRARIES += libimport.la
libimport_la_CPPFLAGS = $(libstore_la_CPPFLAGS) $(UTF8PROC_CFLAGS)
libimport_la_CFLAGS = $(libstore_la_CFLAGS)
libimport_la_LIBADD = $(UTF8PROC_LIBS)
libimport_la_SOURCES = \
	src/apps/train/import/import.c \
	src/apps/train/import/import.h \
	src/apps/train/import/import_classes.c \
	src/apps/train/import/import_classes.h \
	src/apps/train/import/import_columns.c \
	src/apps/train/import/import_csv.c \
	src/apps/train/import/import_field.c \
	src/apps/train/import/import_field.h \
	src/apps/train/import/import_idx.c \
	src/apps/train/import/import_internal.h \
	src/apps/train/import/import_rows.c \
	src/apps/train/import/import_rows.h \
	src/apps/train/import/import_sample.c \
	src/apps/train/import/import_scale.c \
	src/apps/train/import/import_scale.h \
	src/apps/train/import/import_table.c \
	src/apps/train/import/import_table.h \
	src/apps/train/import/import_target.c \
	src/apps/train/import/import_text.c \
	src/apps/train/import/import_text.h \
	src/apps/train/import/import_texts.c \
	src/apps/train/import/import_texts.h \
	src/apps/train/import/import_wanted.c
