# src/scalapack: libonward-scalapack, the process grid of the trainer ridge for users' programs.
if HAVE_SCALAPACK
lib_LTLIBRARIES += libonward-scalapack.la
include_HEADERS += include/onward_scalapack.h include/onward_scalapack.f90
pkgconfig_DATA += src/scalapack/onward-scalapack.pc
endif
libonward_scalapack_la_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS) -D_GNU_SOURCE
# The program links libonward. Naming it here would make libtool link again at the installation.
libonward_scalapack_la_LIBADD = libbase.la $(SCALAPACK_LIBS) $(BLAS_LIBS) $(MPI_LIBS)
libonward_scalapack_la_LDFLAGS = $(AM_LDFLAGS) -shared -version-info 0:0:0 \
	-export-symbols-regex '^((onward_grid|onward_matrix|MPI)_|p?xerbla_|PB_Cabort)'
libonward_scalapack_la_SOURCES = src/mpi/grid.c src/mpi/grid_guard.c src/scalapack/scalapack.c \
	src/scalapack/illegal.c src/scalapack/illegal.h
