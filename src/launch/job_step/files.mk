# src/launch/job_step: the user's line under the site's launcher, and the seats of the members.
liblaunch_la_SOURCES += \
	src/launch/job_step/job_step.c \
	src/launch/job_step/job_step.h \
	src/launch/job_step/layout.c \
	src/launch/job_step/layout.h \
	src/launch/job_step/line_options.c \
	src/launch/job_step/line_options.h \
	src/launch/job_step/roll_call.c \
	src/launch/job_step/roll_call.h \
	src/launch/job_step/site_launcher.c \
	src/launch/job_step/site_launcher.h \
	src/launch/job_step/step_environment.c \
	src/launch/job_step/step_environment.h \
	src/launch/job_step/step_line.c \
	src/launch/job_step/step_line.h \
	src/launch/job_step/step_mpirun.c \
	src/launch/job_step/step_mpirun.h \
	src/launch/job_step/step_nodes.c \
	src/launch/job_step/step_nodes.h \
	src/launch/job_step/step_recipe.c \
	src/launch/job_step/step_recipe.h \
	src/launch/job_step/step_record.c \
	src/launch/job_step/step_record.h \
	src/launch/job_step/step_repeat.c \
	src/launch/job_step/step_repeat.h \
	src/launch/job_step/step_start.c \
	src/launch/job_step/step_start.h \
	src/launch/job_step/step_trial.c \
	src/launch/job_step/step_trial.h
