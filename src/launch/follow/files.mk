# src/launch/follow: follows a running task: its status, its events and its output.
liblaunch_la_SOURCES += \
	src/launch/follow/event.c \
	src/launch/follow/event.h \
	src/launch/follow/failure.c \
	src/launch/follow/failure.h \
	src/launch/follow/guesses.c \
	src/launch/follow/guesses.h \
	src/launch/follow/losses.c \
	src/launch/follow/losses.h \
	src/launch/follow/noise.c \
	src/launch/follow/noise.h \
	src/launch/follow/output.c \
	src/launch/follow/output.h \
	src/launch/follow/prometheus.c \
	src/launch/follow/prometheus.h \
	src/launch/follow/viewer.h \
	src/launch/follow/watch.c \
	src/launch/follow/watch.h
