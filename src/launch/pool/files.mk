# src/launch/pool: hosts that come and go while the task runs.
liblaunch_la_SOURCES += \
	src/launch/pool/growth.c \
	src/launch/pool/growth.h \
	src/launch/pool/host_changes.c \
	src/launch/pool/host_changes.h \
	src/launch/pool/joins.c \
	src/launch/pool/joins.h
