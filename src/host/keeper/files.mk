# src/host/keeper: onward-keeper, the one process that the launcher runs on each host.
libhost_la_SOURCES += \
	src/host/keeper/channel.c \
	src/host/keeper/channel.h \
	src/host/keeper/daemon_agent.c \
	src/host/keeper/daemon_agent.h \
	src/host/keeper/facts.c \
	src/host/keeper/facts.h \
	src/host/keeper/listed_copy.h \
	src/host/keeper/succession.h
onward_keeper_CPPFLAGS = $(libhost_la_CPPFLAGS)
onward_keeper_LDADD = libhost.la libstore.la libcore.la libbase.la -lm
onward_keeper_SOURCES = \
	src/host/keeper/adoption.c \
	src/host/keeper/calls.c \
	src/host/keeper/calls.h \
	src/host/keeper/flushing.c \
	src/host/keeper/job_steps.c \
	src/host/keeper/keeper.h \
	src/host/keeper/keeper_main.c \
	src/host/keeper/memory_kills.c \
	src/host/keeper/orders.c \
	src/host/keeper/orphan.c \
	src/host/keeper/stacks.c \
	src/host/keeper/traffic.c \
	src/host/keeper/traffic.h \
	src/host/keeper/work.c
