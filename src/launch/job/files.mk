# src/launch/job: a command through the allocations of its job.
liblaunch_la_SOURCES += \
	src/launch/job/job_line.c \
	src/launch/job/job_line.h \
	src/launch/job/job_outputs.c \
	src/launch/job/job_outputs.h \
	src/launch/job/launch_request.h \
	src/launch/job/line_entry.c \
	src/launch/job/line_entry.h \
	src/launch/job/next_job.c \
	src/launch/job/next_job.h \
	src/launch/job/same_inputs.c \
	src/launch/job/same_inputs.h \
	src/launch/job/word_evidence.c \
	src/launch/job/word_evidence.h
