# src/launch/plain: programs that do not use libonward, and their restart files.
liblaunch_la_SOURCES += \
	src/launch/plain/plain.c \
	src/launch/plain/plain.h \
	src/launch/plain/restart_file.c \
	src/launch/plain/restart_file.h
