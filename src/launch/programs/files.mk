# src/launch/programs: finds programs, and tells which of them use onward.
liblaunch_la_SOURCES += \
	src/launch/programs/find.c \
	src/launch/programs/find.h \
	src/launch/programs/first_programs.c \
	src/launch/programs/first_programs.h \
	src/launch/programs/library_use.c \
	src/launch/programs/library_use.h \
	src/launch/programs/python_use.c \
	src/launch/programs/python_use.h
