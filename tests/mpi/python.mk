mpi_tests += \
	tests/mpi/languages.mpi \
	tests/mpi/pieces.mpi \
	tests/mpi/python.mpi \
	tests/mpi/python_ddp.mpi \
	tests/mpi/python_ddp_waits.mpi \
	tests/mpi/python_ends.mpi \
	tests/mpi/python_forward.mpi \
	tests/mpi/python_gpu.mpi \
	tests/mpi/python_group.mpi \
	tests/mpi/python_habits.mpi \
	tests/mpi/python_lightning.mpi \
	tests/mpi/python_numpy.mpi \
	tests/mpi/python_places.mpi \
	tests/mpi/python_resident.mpi \
	tests/mpi/python_slow.mpi \
	tests/mpi/python_steps.mpi \
	tests/mpi/python_successors.mpi \
	tests/mpi/python_transformers.mpi \
	tests/mpi/python_units.mpi
EXTRA_DIST += tests/mpi/python.sh tests/mpi/python_ddp.py tests/mpi/python_ddp_waits.py tests/mpi/python_ends.py \
	tests/mpi/python_habits.py tests/mpi/python_places.py tests/mpi/python_numpy.py tests/mpi/python_train.py \
	tests/mpi/python_resident.py tests/mpi/python_resident.sh tests/mpi/python_forward.py tests/mpi/python_steps.py \
	tests/python/conftest.py tests/python/test_data.py tests/python/test_gradient.py tests/python/test_loop.py \
	tests/mpi/python_group.py tests/python/test_group.py \
	tests/python/test_package.py tests/python/test_batches.py tests/python/requirements.txt
EXTRA_DIST += tests/mpi/python_trainer.sh tests/mpi/python_lightning.py tests/mpi/python_transformers.py \
	tests/python/test_lightning.py tests/python/test_transformers.py tests/python/requirements-older.txt
