trial_CPPFLAGS = -I$(srcdir)/include $(MPI_CFLAGS)
trial_CFLAGS = $(AM_CFLAGS) -ftree-vectorize
trial_LDADD = libonward.a $(store_libs) $(MPI_LIBS)
trial_SOURCES = tests/mpi/programs/trial.c tests/mpi/programs/held_sync.c
paced_CPPFLAGS = $(trial_CPPFLAGS)
paced_LDADD = $(trial_LDADD) -lm
paced_SOURCES = tests/mpi/programs/paced.c
parts_CPPFLAGS = $(trial_CPPFLAGS)
parts_LDADD = $(trial_LDADD)
parts_SOURCES = tests/mpi/programs/parts.c
journal_CPPFLAGS = $(store_test_cppflags)
journal_LDADD = libfarmfiles.la libstore.la libcore.la libbase.la
journal_SOURCES = tests/mpi/programs/journal.c
heat_CPPFLAGS = $(MPI_CFLAGS)
heat_LDADD = $(MPI_LIBS)
heat_SOURCES = tests/mpi/programs/heat.c
ridge_check_CPPFLAGS = $(libtrain_la_CPPFLAGS) $(HDF5_CFLAGS)
ridge_check_LDADD = libtrain.la libstore.la libcore.la libbase.la
ridge_check_SOURCES = tests/mpi/programs/ridge_check.c
# Programs of earlier releases, which tests/mpi/lib/released.sh compiles with their release's headers.
dist_noinst_DATA = tests/data/released/1/onward.h tests/data/released/1/power.c \
	tests/data/released/1/power.h tests/data/released/1/stencil.c \
	tests/data/released/2/onward.h tests/data/released/2/stencil.c \
	tests/data/released/3/onward.h tests/data/released/3/onward_keep.h \
	tests/data/released/3/power.c tests/data/released/3/power.h \
	tests/data/released/4/onward.h tests/data/released/4/onward_keep.h \
	tests/data/released/4/onward_world.h tests/data/released/4/walkers.c \
	tests/data/released/4/power.c tests/data/released/4/power.h \
	tests/data/released/6/onward_world.h tests/data/released/6/walkers.c
# Programs that use the library wrongly.
noinst_PROGRAMS += mistaken
mistaken_CPPFLAGS = $(trial_CPPFLAGS)
mistaken_LDADD = $(trial_LDADD)
mistaken_SOURCES = tests/mpi/programs/mistaken.c
sum_groups_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS)
sum_groups_LDADD = libonwardmpi.la libcore.la libbase.la $(MPI_LIBS)
sum_groups_SOURCES = tests/mpi/programs/sum_groups.c
kept_CPPFLAGS = $(trial_CPPFLAGS)
kept_LDADD = $(trial_LDADD) -lm
kept_SOURCES = tests/mpi/programs/kept.c
stand_in_CPPFLAGS = $(includes) $(MPI_CFLAGS)
stand_in_LDADD = $(onward_parts) $(MPI_LIBS)
stand_in_SOURCES = tests/mpi/programs/stand_in.c
placed_CPPFLAGS = -D_GNU_SOURCE $(MPI_CFLAGS)
placed_LDADD = $(MPI_LIBS)
placed_SOURCES = tests/mpi/programs/placed.c
placed_elastic_CPPFLAGS = -D_GNU_SOURCE -DWITH_ONWARD $(trial_CPPFLAGS)
placed_elastic_LDADD = $(trial_LDADD)
placed_elastic_SOURCES = tests/mpi/programs/placed.c
grid_large_CPPFLAGS = $(libridge_la_CPPFLAGS)
grid_large_LDADD = $(onward_train_LDADD)
grid_large_SOURCES = tests/mpi/programs/grid_large.c
astray_CPPFLAGS = $(trial_CPPFLAGS)
astray_LDADD = libonward.la $(MPI_LIBS) -lm
astray_SOURCES = tests/mpi/programs/astray.c
setups_CPPFLAGS = $(trial_CPPFLAGS)
setups_LDADD = $(trial_LDADD)
setups_SOURCES = tests/mpi/programs/setups.c
EXTRA_DIST += tests/mpi/programs/course
habits_CPPFLAGS = $(trial_CPPFLAGS)
habits_LDADD = $(trial_LDADD)
habits_SOURCES = tests/mpi/programs/habits.c
# -no-install leaves out libtool's wrapper script, which would hide the libraries from `onward run'.
worldly_CPPFLAGS = $(trial_CPPFLAGS)
worldly_LDFLAGS = $(AM_LDFLAGS) -no-install
worldly_LDADD = libonward-block.la $(MPI_LIBS)
worldly_SOURCES = tests/mpi/programs/worldly.c
dist_noinst_DATA += tests/mpi/programs/worldly.cpp tests/mpi/programs/worldly.f90
gathers_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS)
gathers_LDADD = libbase.la $(MPI_LIBS)
gathers_SOURCES = tests/mpi/programs/gathers.c src/mpi/team_calls.c
heavy_CPPFLAGS = $(trial_CPPFLAGS)
heavy_LDFLAGS = $(worldly_LDFLAGS)
heavy_LDADD = $(worldly_LDADD)
heavy_SOURCES = tests/mpi/programs/heavy.c
writers_CPPFLAGS = $(trial_CPPFLAGS) $(HDF5_CFLAGS)
writers_LDFLAGS = $(worldly_LDFLAGS)
writers_LDADD = $(worldly_LDADD) $(HDF5_LIBS)
writers_SOURCES = tests/mpi/programs/writers.c
particles_CPPFLAGS = $(trial_CPPFLAGS)
particles_LDFLAGS = $(worldly_LDFLAGS)
particles_LDADD = $(worldly_LDADD)
particles_SOURCES = examples/particles.c
solve_CPPFLAGS = $(trial_CPPFLAGS)
solve_LDFLAGS = $(worldly_LDFLAGS)
solve_LDADD = libonward-scalapack.la libonward.la $(SCALAPACK_LIBS) $(MPI_LIBS)
solve_SOURCES = examples/solve.c
matrices_CPPFLAGS = $(trial_CPPFLAGS)
matrices_LDFLAGS = $(worldly_LDFLAGS)
matrices_LDADD = $(solve_LDADD) $(BLAS_LIBS)
matrices_SOURCES = tests/mpi/programs/matrices.c
logistic_CPPFLAGS = $(trial_CPPFLAGS) $(HDF5_CFLAGS)
logistic_LDFLAGS = $(worldly_LDFLAGS)
logistic_LDADD = $(solve_LDADD) $(HDF5_LIBS) -lm
logistic_SOURCES = examples/logistic.c examples/logistic.h
logistic_plain_CPPFLAGS = $(logistic_CPPFLAGS)
logistic_plain_LDADD = $(SCALAPACK_LIBS) $(MPI_LIBS) $(HDF5_LIBS) -lm
logistic_plain_SOURCES = examples/logistic_plain.c examples/logistic.h
bare_blacs_CPPFLAGS = $(trial_CPPFLAGS)
bare_blacs_LDADD = $(trial_LDADD) $(SCALAPACK_LIBS)
bare_blacs_SOURCES = tests/mpi/programs/bare_blacs.c
troubled_CPPFLAGS = $(trial_CPPFLAGS)
troubled_LDADD = $(trial_LDADD)
troubled_SOURCES = tests/mpi/programs/troubled.c
troubled_block_CPPFLAGS = -DBLOCK $(trial_CPPFLAGS)
troubled_block_LDFLAGS = $(worldly_LDFLAGS)
troubled_block_LDADD = $(worldly_LDADD)
troubled_block_SOURCES = tests/mpi/programs/troubled.c
