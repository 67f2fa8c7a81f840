# src/store/copies: copies of a task's state in the memory of a host.
libstore_la_SOURCES += \
	src/store/copies/local.c \
	src/store/copies/local.h \
	src/store/copies/local_disk.c \
	src/store/copies/local_disk.h \
	src/store/copies/local_find.c \
	src/store/copies/local_internal.h \
	src/store/copies/local_strays.c \
	src/store/copies/local_strays.h \
	src/store/copies/saved.c \
	src/store/copies/saved.h \
	src/store/copies/trace.c \
	src/store/copies/trace.h
