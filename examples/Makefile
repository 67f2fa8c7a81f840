# Builds the examples in C, C++ and Fortran with an installed onward. In a copy of this folder:
#     make                                              all but solve, solve-fortran, logistic and logistic_plain, which need ScaLAPACK
#     make power                                        one
#     make PKG_CONFIG_PATH=PREFIX/lib/pkgconfig         onward is in a PREFIX of its own
FC = gfortran
MPICC = mpicc
CFLAGS = -O2
CXXFLAGS = -O2
FFLAGS = -O2
onward_cflags := $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' pkg-config --cflags onward)
onward_libs := $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' pkg-config --libs onward)
onward_include := $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' pkg-config --variable=includedir onward)
scalapack = $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' pkg-config --cflags --libs onward-scalapack)
hdf5 := $(shell pkg-config --exists hdf5-serial && echo hdf5-serial || echo hdf5)

all: particles power power_plain stencil orbits kmeans heat
power power_plain stencil: %: %.c
	$(CC) $(CFLAGS) $(onward_cflags) -o $@ $< $(onward_libs) -lm
particles: particles.c
	$(MPICC) $(CFLAGS) -o $@ $< $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' pkg-config --cflags --libs onward-world)
solve: solve.c
	$(CC) $(CFLAGS) -o $@ $< $(scalapack)
solve-fortran: solve.f90
	$(FC) $(FFLAGS) -o $@ $(onward_include)/onward.f90 $(onward_include)/onward_scalapack.f90 $< $(scalapack)
logistic: logistic.c logistic.h
	$(CC) $(CFLAGS) -o $@ $< $(scalapack) $(shell pkg-config --cflags --libs $(hdf5)) -lm
logistic_plain: logistic_plain.c logistic.h
	$(CC) $(CFLAGS) -o $@ $< $(filter-out -lonward%,$(scalapack)) $(shell pkg-config --cflags --libs $(hdf5)) -lm
orbits: orbits.c
	$(CC) $(CFLAGS) $(onward_cflags) $(shell pkg-config --cflags $(hdf5)) -o $@ $< \
		$(onward_libs) $(shell pkg-config --libs $(hdf5)) -lm
kmeans: kmeans.cpp
	$(CXX) -std=c++17 $(CXXFLAGS) $(onward_cflags) -o $@ $< $(onward_libs)
heat: heat.f90
	$(FC) $(FFLAGS) -o $@ $(onward_include)/onward.f90 $< $(onward_libs)
clean:
	rm -f particles solve solve-fortran logistic logistic_plain power power_plain stencil orbits kmeans heat *.mod
.PHONY: all clean
