# src/host/runner: the process that runs the commands of one worker of a farm or a gang.
libhost_la_SOURCES += \
	src/host/runner/runner.c \
	src/host/runner/runner.h \
	src/host/runner/runner_environment.c \
	src/host/runner/runner_output.c \
	src/host/runner/runner_output.h \
	src/host/runner/runner_serve.c \
	src/host/runner/runner_serve.h
