mpi_tests += \
	tests/mpi/train/grid_large.mpi \
	tests/mpi/train/missing_values.mpi \
	tests/mpi/train/onnx.mpi \
	tests/mpi/train/predict.mpi \
	tests/mpi/train/ridge.mpi \
	tests/mpi/train/ridge_kill.mpi \
	tests/mpi/train/ridge_pairs.mpi \
	tests/mpi/train/ridge_solve.mpi \
	tests/mpi/train/snakemake.mpi \
	tests/mpi/train/train_data.mpi
EXTRA_DIST += \
	tests/mpi/train/onnx_compare.py
