# src/launch/slurm: all that knows Slurm.
liblaunch_la_SOURCES += \
	src/launch/slurm/end_time.c \
	src/launch/slurm/end_time.h \
	src/launch/slurm/slurm.c \
	src/launch/slurm/slurm.h \
	src/launch/slurm/slurm_ask.c \
	src/launch/slurm/slurm_ask.h \
	src/launch/slurm/slurm_batch.c \
	src/launch/slurm/slurm_give.c \
	src/launch/slurm/slurm_grow.c \
	src/launch/slurm/slurm_joined.c \
	src/launch/slurm/slurm_joined.h \
	src/launch/slurm/slurm_news.c \
	src/launch/slurm/slurm_news.h \
	src/launch/slurm/slurm_reach.c \
	src/launch/slurm/slurm_script.c \
	src/launch/slurm/slurm_script.h \
	src/launch/slurm/slurm_shed.c
