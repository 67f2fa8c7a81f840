# src/store/result: writes and reads the results of a task.
libstore_la_SOURCES += \
	src/store/result/result.c \
	src/store/result/result.h \
	src/store/result/result_names.c \
	src/store/result/result_names.h \
	src/store/result/result_read.c \
	src/store/result/result_read.h
