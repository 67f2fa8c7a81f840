# src/host/programs: the keeper's part that runs resident programs, and pairs them with relays.
libhost_la_SOURCES += \
	src/host/programs/health_check.c \
	src/host/programs/health_check.h \
	src/host/programs/programs.c \
	src/host/programs/programs.h \
	src/host/programs/waiting.c \
	src/host/programs/waiting.h \
	src/host/programs/wire.c \
	src/host/programs/wire.h
