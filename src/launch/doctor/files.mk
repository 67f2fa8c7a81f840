# src/launch/doctor: the verb doctor.
liblaunch_la_SOURCES += \
	src/launch/doctor/doctor.c \
	src/launch/doctor/doctor.h \
	src/launch/doctor/doctor_hosts.c \
	src/launch/doctor/doctor_mpi.c \
	src/launch/doctor/verb_doctor.c
