mpi_tests += \
	tests/mpi/bad_checkpoint.mpi \
	tests/mpi/bad_copy.mpi \
	tests/mpi/bad_layout.mpi \
	tests/mpi/bad_resume.mpi \
	tests/mpi/bad_shard.mpi \
	tests/mpi/below_min.mpi \
	tests/mpi/busy.mpi \
	tests/mpi/crash_commit.mpi \
	tests/mpi/disk_full.mpi \
	tests/mpi/disk_room.mpi \
	tests/mpi/disk_writable.mpi \
	tests/mpi/handover.mpi \
	tests/mpi/held_save.mpi \
	tests/mpi/fenced.mpi \
	tests/mpi/interval.mpi \
	tests/mpi/keep.mpi \
	tests/mpi/kill_controller.mpi \
	tests/mpi/kill_phase.mpi \
	tests/mpi/kill_several.mpi \
	tests/mpi/kill_worker.mpi \
	tests/mpi/layout_size.mpi \
	tests/mpi/local_copy.mpi \
	tests/mpi/mistake_world.mpi \
	tests/mpi/mistakes.mpi \
	tests/mpi/move_state.mpi \
	tests/mpi/no_room.mpi \
	tests/mpi/no_spawn.mpi \
	tests/mpi/no_sum.mpi \
	tests/mpi/one_kept.mpi \
	tests/mpi/orbits.mpi \
	tests/mpi/readers.mpi \
	tests/mpi/refill.mpi \
	tests/mpi/released.mpi \
	tests/mpi/recovery_restart.mpi \
	tests/mpi/relaunch_local.mpi \
	tests/mpi/removed_copies.mpi \
	tests/mpi/respawn.mpi \
	tests/mpi/respawn_fails.mpi \
	tests/mpi/respawn_often.mpi \
	tests/mpi/respawn_pair.mpi \
	tests/mpi/slow_state.mpi \
	tests/mpi/spare.mpi \
	tests/mpi/host_copies.mpi \
	tests/mpi/host_requests.mpi \
	tests/mpi/mpirun_crash.mpi \
	tests/mpi/no_memory.mpi \
	tests/mpi/spawn_hangs.mpi \
	tests/mpi/slow_removed.mpi \
	tests/mpi/slow_shares.mpi \
	tests/mpi/spawned.mpi \
	tests/mpi/stencil.mpi \
	tests/mpi/stencil_ends.mpi \
	tests/mpi/stencil_flights.mpi \
	tests/mpi/stencil_hosts.mpi \
	tests/mpi/stencil_instants.mpi \
	tests/mpi/stencil_local.mpi \
	tests/mpi/stencil_memory.mpi \
	tests/mpi/stencil_room.mpi \
	tests/mpi/stencil_scale.mpi \
	tests/mpi/stencil_spares.mpi \
	tests/mpi/kept.mpi \
	tests/mpi/sum_groups.mpi \
	tests/mpi/unread_copy.mpi \
	tests/mpi/vacancy.mpi \
	tests/mpi/vacancy_detect.mpi \
	tests/mpi/vacancy_requests.mpi \
	tests/mpi/vacancy_waits.mpi \
	tests/mpi/workers.mpi
# Programs of earlier releases, which tests/mpi/released.mpi compiles with the header of then.
dist_noinst_DATA = tests/data/released/1/onward.h tests/data/released/1/power.c \
	tests/data/released/1/power.h tests/data/released/1/stencil.c
# Programs that use the library wrongly.
noinst_PROGRAMS = mistaken
mistaken_CPPFLAGS = $(trial_CPPFLAGS)
mistaken_LDADD = $(trial_LDADD)
mistaken_SOURCES = tests/mpi/mistaken.c
sum_groups_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS)
sum_groups_LDADD = libonwardmpi.la libcore.la libbase.la
sum_groups_SOURCES = tests/mpi/sum_groups.c
kept_CPPFLAGS = $(trial_CPPFLAGS)
kept_LDADD = $(trial_LDADD) -lm
kept_SOURCES = tests/mpi/kept.c
stand_in_CPPFLAGS = $(includes) $(MPI_CFLAGS)
stand_in_LDADD = $(onward_parts) $(MPI_LIBS)
stand_in_SOURCES = tests/mpi/stand_in.c
EXTRA_DIST += tests/mpi/python_slow.py tests/mpi/slow.sh tests/mpi/vacancy.sh
