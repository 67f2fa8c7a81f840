# src/launch/task: the launcher's handle on its task, and the processes that it starts for it.
liblaunch_la_SOURCES += \
	src/launch/task/mpirun.c \
	src/launch/task/mpirun.h \
	src/launch/task/notify.c \
	src/launch/task/notify.h \
	src/launch/task/request_queue.c \
	src/launch/task/request_queue.h \
	src/launch/task/residents.c \
	src/launch/task/residents.h \
	src/launch/task/settings.h \
	src/launch/task/task.c \
	src/launch/task/task.h
