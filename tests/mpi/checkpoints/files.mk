mpi_tests += \
	tests/mpi/checkpoints/bad_checkpoint.mpi \
	tests/mpi/checkpoints/bad_layout.mpi \
	tests/mpi/checkpoints/bad_resume.mpi \
	tests/mpi/checkpoints/bad_shard.mpi \
	tests/mpi/checkpoints/crash_commit.mpi \
	tests/mpi/checkpoints/disk_full.mpi \
	tests/mpi/checkpoints/disk_room.mpi \
	tests/mpi/checkpoints/disk_writable.mpi \
	tests/mpi/checkpoints/end_without_room.mpi \
	tests/mpi/checkpoints/fenced.mpi \
	tests/mpi/checkpoints/held_save.mpi \
	tests/mpi/checkpoints/inputs.mpi \
	tests/mpi/checkpoints/interval.mpi \
	tests/mpi/checkpoints/keep.mpi \
	tests/mpi/checkpoints/layout_size.mpi \
	tests/mpi/checkpoints/no_room.mpi \
	tests/mpi/checkpoints/one_kept.mpi \
	tests/mpi/checkpoints/readers.mpi \
	tests/mpi/checkpoints/resume.mpi
