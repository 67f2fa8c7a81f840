# src/base/process: starts, hears, kills and reaps every process.
libbase_la_SOURCES += \
	src/base/process/activity.c \
	src/base/process/activity.h \
	src/base/process/captured_command.c \
	src/base/process/captured_command.h \
	src/base/process/child.c \
	src/base/process/child.h \
	src/base/process/detached.c \
	src/base/process/detached.h \
	src/base/process/descendants.c \
	src/base/process/descendants.h \
	src/base/process/own_job.c \
	src/base/process/own_job.h
