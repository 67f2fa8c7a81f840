mpi_tests += \
	tests/mpi/python/python.mpi \
	tests/mpi/python/python_as_mpirun.mpi \
	tests/mpi/python/python_ddp.mpi \
	tests/mpi/python/python_ddp_waits.mpi \
	tests/mpi/python/python_ends.mpi \
	tests/mpi/python/python_sick.mpi \
	tests/mpi/python/python_sick_torch.mpi \
	tests/mpi/python/python_forward.mpi \
	tests/mpi/python/python_frozen.mpi \
	tests/mpi/python/python_group.mpi \
	tests/mpi/python/python_habits.mpi \
	tests/mpi/python/python_lightning.mpi \
	tests/mpi/python/python_numpy.mpi \
	tests/mpi/python/python_places.mpi \
	tests/mpi/python/python_ranks.mpi \
	tests/mpi/python/python_resident.mpi \
	tests/mpi/python/python_compile.mpi \
	tests/mpi/python/python_stalls.mpi \
	tests/mpi/python/python_starts.mpi \
	tests/mpi/python/python_steps.mpi \
	tests/mpi/python/python_successors.mpi \
	tests/mpi/python/python_transformers.mpi \
	tests/mpi/python/python_units.mpi \
	tests/mpi/python/python_units_older.mpi \
	tests/mpi/python/python_trackers.mpi
EXTRA_DIST += \
	tests/mpi/python/python_ddp.py \
	tests/mpi/python/python_ddp_waits.py \
	tests/mpi/python/python_ends.py \
	tests/mpi/python/python_sick.py \
	tests/mpi/python/python_sick_torch.py \
	tests/mpi/python/python_forward.py \
	tests/mpi/python/python_frozen.py \
	tests/mpi/python/python_group.py \
	tests/mpi/python/python_habits.py \
	tests/mpi/python/python_lightning.py \
	tests/mpi/python/python_numpy.py \
	tests/mpi/python/python_places.py \
	tests/mpi/python/python_ranks.py \
	tests/mpi/python/python_ranks_lightning.py \
	tests/mpi/python/python_ranks_transformers.py \
	tests/mpi/python/python_resident.py \
	tests/mpi/python/python_compile.py \
	tests/mpi/python/python_stalls.py \
	tests/mpi/python/python_starts.py \
	tests/mpi/python/python_trackers.py \
	tests/mpi/python/python_steps.py \
	tests/mpi/python/python_train.py \
	tests/mpi/python/python_transformers.py
EXTRA_DIST += \
	tests/python/conftest.py \
	tests/python/requirements-older.txt \
	tests/python/requirements-trackers.txt \
	tests/python/requirements.txt \
	tests/python/test_batches.py \
	tests/python/test_data.py \
	tests/python/test_fsdp_trainers.py \
	tests/python/test_gradient.py \
	tests/python/test_gloo.py \
	tests/python/test_group.py \
	tests/python/test_lightning.py \
	tests/python/test_loop.py \
	tests/python/test_package.py \
	tests/python/test_cutting.py \
	tests/python/test_ranks.py \
	tests/python/test_transformers.py
