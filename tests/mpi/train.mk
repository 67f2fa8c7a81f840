mpi_tests += \
	tests/mpi/grid_large.mpi \
	tests/mpi/missing_values.mpi \
	tests/mpi/onnx.mpi \
	tests/mpi/predict.mpi \
	tests/mpi/ridge.mpi \
	tests/mpi/ridge_kill.mpi \
	tests/mpi/ridge_pairs.mpi \
	tests/mpi/ridge_solve.mpi \
	tests/mpi/snakemake.mpi \
	tests/mpi/train_data.mpi
grid_large_CPPFLAGS = $(libridge_la_CPPFLAGS)
grid_large_LDADD = $(onward_train_LDADD)
grid_large_SOURCES = tests/mpi/grid_large.c
