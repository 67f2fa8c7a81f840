mpi_tests += tests/mpi/recipe/gromacs.mpi tests/mpi/recipe/lammps.mpi tests/mpi/recipe/recipe.mpi
EXTRA_DIST += tests/mpi/recipe/relax.py tests/mpi/recipe/codes.sh tests/mpi/recipe/renamer.c tests/codes/lammps_examples.py
