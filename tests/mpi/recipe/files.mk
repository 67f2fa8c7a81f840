mpi_tests += tests/mpi/recipe/recipe.mpi
EXTRA_DIST += tests/mpi/recipe/relax.py
