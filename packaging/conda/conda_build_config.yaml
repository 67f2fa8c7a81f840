# Where onward departs from conda-forge's pins. Only Open MPI 5 has fault tolerance.
openmpi:
  - "5"
c_stdlib_version:
  - "2.28"
