# src/launch/batch: the batch system in whose job onward runs.
liblaunch_la_SOURCES += \
	src/launch/batch/ask.c \
	src/launch/batch/ask.h \
	src/launch/batch/batch.c \
	src/launch/batch/batch.h \
	src/launch/batch/job_book.c \
	src/launch/batch/job_book.h \
	src/launch/batch/job_end.c \
	src/launch/batch/job_end.h \
	src/launch/batch/job_file.c \
	src/launch/batch/job_file.h \
	src/launch/batch/job_script.c \
	src/launch/batch/job_script.h \
	src/launch/batch/line_match.c \
	src/launch/batch/line_match.h
onward_host_CPPFLAGS = $(liblaunch_la_CPPFLAGS)
onward_host_LDADD = liblaunch.la libstore.la libcore.la libbase.la
onward_host_SOURCES = src/launch/batch/host_main.c
