# src/apps/farm/schedule: which command runs next, and when a farm halts. No I/O.
libfarmfiles_la_SOURCES += \
	src/apps/farm/schedule/halt.c \
	src/apps/farm/schedule/halt.h \
	src/apps/farm/schedule/queue.c \
	src/apps/farm/schedule/queue.h
