mpi_tests += \
	tests/mpi/languages.mpi \
	tests/mpi/python.mpi \
	tests/mpi/python_ddp.mpi \
	tests/mpi/python_ddp_waits.mpi \
	tests/mpi/python_ends.mpi \
	tests/mpi/python_gpu.mpi \
	tests/mpi/python_habits.mpi \
	tests/mpi/python_numpy.mpi \
	tests/mpi/python_places.mpi \
	tests/mpi/python_resident.mpi \
	tests/mpi/python_successors.mpi
EXTRA_DIST += tests/mpi/python.sh tests/mpi/python_ddp.py tests/mpi/python_ddp_waits.py tests/mpi/python_ends.py \
	tests/mpi/python_habits.py tests/mpi/python_places.py tests/mpi/python_numpy.py tests/mpi/python_train.py \
	tests/mpi/python_resident.py tests/mpi/python_resident.sh
