# src/store: files; the only user of HDF5.
libstore_la_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(store_cflags)
libstore_la_CFLAGS = $(AM_CFLAGS) -fopenmp-simd -Wno-pass-failed
libstore_la_LIBADD = $(store_libs)
libstore_la_SOURCES =
include src/store/io/files.mk
include src/store/rundir/files.mk
include src/store/inputs/files.mk
include src/store/copies/files.mk
include src/store/checkpoint/files.mk
include src/store/result/files.mk
