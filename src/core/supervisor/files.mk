# src/core/supervisor: decides when mpirun starts, on which hosts, and when the task is over.
libcore_la_SOURCES += \
	src/core/supervisor/budget.c \
	src/core/supervisor/budget.h \
	src/core/supervisor/demand.c \
	src/core/supervisor/demand.h \
	src/core/supervisor/election.c \
	src/core/supervisor/election.h \
	src/core/supervisor/events.c \
	src/core/supervisor/hang.c \
	src/core/supervisor/host_states.c \
	src/core/supervisor/internal.h \
	src/core/supervisor/majority.c \
	src/core/supervisor/outage.c \
	src/core/supervisor/plan.c \
	src/core/supervisor/refill.c \
	src/core/supervisor/refill.h \
	src/core/supervisor/requeue_budget.h \
	src/core/supervisor/supervisor.h \
	src/core/supervisor/task_states.c \
	src/core/supervisor/conclusion.c
