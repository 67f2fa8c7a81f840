# src/cli/doctor: the verb doctor.
libcli_la_SOURCES += \
	src/cli/doctor/doctor.c \
	src/cli/doctor/doctor.h \
	src/cli/doctor/doctor_hosts.c \
	src/cli/doctor/doctor_job.c \
	src/cli/doctor/doctor_mpi.c \
	src/cli/doctor/hiding.c \
	src/cli/doctor/hiding.h \
	src/cli/doctor/rehearsal.c \
	src/cli/doctor/rehearsal.h \
	src/cli/doctor/verb_doctor.c
