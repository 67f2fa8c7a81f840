# src/launch: reaches the hosts, and runs mpirun on them. Nothing here uses MPI.
noinst_LTLIBRARIES += liblaunch.la
liblaunch_la_CPPFLAGS = $(libhost_la_CPPFLAGS) \
	-DONWARD_BINDIR='"$(bindir)"' -DONWARD_LIBEXECDIR='"$(libexecdir)"' -DONWARD_DATADIR='"$(pkgdatadir)"' \
	-DONWARD_LIBDIR='"$(libdir)"' -DONWARD_MANDIR='"$(mandir)"' -DONWARD_MPIRUN='"$(MPIRUN)"'
liblaunch_la_LIBADD = libhost.la -lm -ldl
liblaunch_la_SOURCES =
include src/launch/programs/files.mk
include src/launch/follow/files.mk
include src/launch/hosts/files.mk
include src/launch/mpirun/files.mk
include src/launch/outputs/files.mk
include src/launch/batch/files.mk
include src/launch/slurm/files.mk
include src/launch/pbs/files.mk
include src/launch/lsf/files.mk
include src/launch/detect/files.mk
include src/launch/task/files.mk
include src/launch/plain/files.mk
include src/launch/recipe/files.mk
include src/launch/job_step/files.mk
include src/launch/pool/files.mk
include src/launch/supervise/files.mk
include src/launch/job/files.mk
