# Builds the examples in C, C++ and Fortran with an installed onward. In a copy of this folder:
#     make                                              all but solve, which needs ScaLAPACK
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
hdf5 := $(shell pkg-config --exists hdf5-serial && echo hdf5-serial || echo hdf5)

all: particles power power_plain stencil orbits kmeans heat
power power_plain stencil: %: %.c
	$(CC) $(CFLAGS) $(onward_cflags) -o $@ $< $(onward_libs) -lm
particles: particles.c
	$(MPICC) $(CFLAGS) -o $@ $< $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' pkg-config --cflags --libs onward-world)
solve: solve.c
	$(CC) $(CFLAGS) -o $@ $< $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' pkg-config --cflags --libs onward-scalapack)
orbits: orbits.c
	$(CC) $(CFLAGS) $(onward_cflags) $(shell pkg-config --cflags $(hdf5)) -o $@ $< \
		$(onward_libs) $(shell pkg-config --libs $(hdf5)) -lm
kmeans: kmeans.cpp
	$(CXX) -std=c++17 $(CXXFLAGS) $(onward_cflags) -o $@ $< $(onward_libs)
heat: heat.f90
	$(FC) $(FFLAGS) -o $@ $(onward_include)/onward.f90 $< $(onward_libs)
clean:
	rm -f particles solve power power_plain stencil orbits kmeans heat onward.mod
.PHONY: all clean
