# src/store/checkpoint: checkpoints and their parts.
libstore_la_SOURCES += \
	src/store/checkpoint/checkpoint.c \
	src/store/checkpoint/checkpoint.h \
	src/store/checkpoint/checkpoint_commit.c \
	src/store/checkpoint/checkpoint_frozen.c \
	src/store/checkpoint/checkpoint_frozen.h \
	src/store/checkpoint/checkpoint_text.c \
	src/store/checkpoint/checkpoint_text.h \
	src/store/checkpoint/checkpoint_internal.h \
	src/store/checkpoint/checkpoint_last.c \
	src/store/checkpoint/checkpoint_last.h \
	src/store/checkpoint/checkpoint_mark.c \
	src/store/checkpoint/checkpoint_master.c \
	src/store/checkpoint/checkpoint_master.h \
	src/store/checkpoint/checkpoint_part.c \
	src/store/checkpoint/checkpoint_part.h \
	src/store/checkpoint/checkpoint_ragged.c \
	src/store/checkpoint/checkpoint_ragged.h \
	src/store/checkpoint/checkpoint_read.c \
	src/store/checkpoint/checkpoint_retain.c \
	src/store/checkpoint/copy.c \
	src/store/checkpoint/copy.h \
	src/store/checkpoint/flush.c \
	src/store/checkpoint/flush.h \
	src/store/checkpoint/script_part.h \
	src/store/checkpoint/slab.c \
	src/store/checkpoint/slab.h \
	src/store/checkpoint/slab_cover.c
# The exports are a library of their own, so that libonward does not need libzip.
noinst_LTLIBRARIES += libexport.la
libexport_la_CPPFLAGS = $(libstore_la_CPPFLAGS) $(ZIP_CFLAGS)
libexport_la_CFLAGS = $(libstore_la_CFLAGS)
libexport_la_LIBADD = $(ZIP_LIBS)
libexport_la_SOURCES = \
	src/store/checkpoint/checkpoint_export.c \
	src/store/checkpoint/checkpoint_npz.c \
	src/store/checkpoint/checkpoint_safetensors.c
