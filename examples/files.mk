# The examples in C++ and Fortran, each of one file, where there is a compiler (m4/onward_languages.m4).
example_libs = libonward.a $(store_libs) $(MPI_LIBS)
check_DATA =
if HAVE_CXX
check_DATA += kmeans
kmeans: examples/kmeans.cpp include/onward.h libonward.a
	$(AM_V_GEN)$(CXX) -std=c++17 -O2 -Wall -Wextra -Werror -I$(srcdir)/include $(MPI_CFLAGS) -o $@ \
		$(srcdir)/examples/kmeans.cpp $(example_libs)
endif
if HAVE_FORTRAN
check_DATA += heat-fortran
heat-fortran: examples/heat.f90 include/onward.f90 libonward.a
	$(AM_V_GEN)$(MKDIR_P) fortran && $(FC) -O2 -Jfortran -o $@ \
		$(srcdir)/include/onward.f90 $(srcdir)/examples/heat.f90 $(example_libs)
if HAVE_SCALAPACK
check_DATA += solve-fortran
solve-fortran: examples/solve.f90 include/onward.f90 include/onward_scalapack.f90 libonward-scalapack.la libonward.la
	$(AM_V_GEN)$(MKDIR_P) fortran/solve && $(FC) -O2 -Jfortran/solve -o $@ \
		$(srcdir)/include/onward.f90 $(srcdir)/include/onward_scalapack.f90 $(srcdir)/examples/solve.f90 \
		-L.libs -Wl,-rpath,$(abs_builddir)/.libs -lonward-scalapack -lonward $(SCALAPACK_LIBS) $(MPI_LIBS)
endif
endif
MOSTLYCLEANFILES += kmeans heat-fortran solve-fortran fortran/onward.mod fortran/solve/*.mod
include_HEADERS += include/onward.f90
nobase_dist_doc_DATA += examples/snakemake/Snakefile examples/snakemake/rings.csv examples/snakemake/rings.yaml
# They are installed beside the pages that speak of them.
nobase_dist_doc_DATA += examples/Makefile examples/fashion-mnist.yaml examples/fashion-ridge.yaml \
	examples/fashion_cnn.py examples/jax_spiral.py examples/accelerate_loop.py examples/finetune_gpt2.py \
	examples/fsdp_gpt2.py \
	examples/lightning_mlp.py examples/heat.f90 examples/kmeans.cpp examples/orbits.c examples/power.c examples/power.h \
	examples/logistic.c examples/logistic.h examples/logistic_data.py examples/logistic_plain.c examples/solve.f90 \
	examples/particles.c examples/solve.c examples/power_plain.c examples/pytorch-ddp.py examples/stencil.c
