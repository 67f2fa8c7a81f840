# src/launch/mpirun: what a command line of mpirun means: programs, options, cores, environment.
liblaunch_la_SOURCES += \
	src/launch/mpirun/cores.c \
	src/launch/mpirun/cores.h \
	src/launch/mpirun/environment.c \
	src/launch/mpirun/environment.h \
	src/launch/mpirun/exit_status.c \
	src/launch/mpirun/exit_status.h \
	src/launch/mpirun/known_options.c \
	src/launch/mpirun/known_options.h \
	src/launch/mpirun/line.c \
	src/launch/mpirun/line.h \
	src/launch/mpirun/line_fit.c \
	src/launch/mpirun/slots.c \
	src/launch/mpirun/slots.h \
	src/launch/mpirun/trial.c \
	src/launch/mpirun/trial.h
