# configure.ac - finds the compiler and the libraries. One macro a file in m4/.
AC_PREREQ([2.69])
# Version, licence and description stand in python/pyproject.toml, which pip reads, too.
m4_define([ONWARD_FIELD], [m4_esyscmd_s([sed -n 's/^$1 = .*"\(.*\)".*/\1/p' python/pyproject.toml])])
AC_INIT([onward], [ONWARD_FIELD([version])])
AC_SUBST([CONFIGURE_DEPENDENCIES], ['$(top_srcdir)/python/pyproject.toml'])
AC_CONFIG_SRCDIR([include/onward.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIR([m4])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects tar-pax -Wall no-dist-gzip dist-xz])
# The cache of autoconf does not know pyproject.toml, and would keep an old version.
AUTOCONF="$AUTOCONF --force"
AM_SILENT_RULES([yes])
AM_PROG_AR
AC_PROG_CC
AC_PROG_SED
# The static library is made by a rule of its own (one object with only onward_* global).
LT_INIT([disable-static])
# libtool runs once for each object. It takes half the time where sh is dash, and configure would choose bash.
LIBTOOL='/bin/sh $(top_builddir)/libtool'
PKG_PROG_PKG_CONFIG
PKG_INSTALLDIR
AC_CHECK_TOOL([OBJCOPY], [objcopy], [objcopy])
AC_PATH_PROG([CLANG], [clang])
AC_SEARCH_LIBS([sqrt], [m])
AC_SEARCH_LIBS([pthread_create], [pthread]) # in the C library since glibc 2.34

ONWARD_WARNINGS
ONWARD_SANITIZERS
ONWARD_MPI
ONWARD_HDF5
ONWARD_JANSSON
ONWARD_YAML
ONWARD_XXHASH
ONWARD_ZLIB
ONWARD_ZIP
ONWARD_NCURSES
ONWARD_UTF8PROC
ONWARD_ICONV
ONWARD_END_IF_LACKING
ONWARD_MPI_LINKS
ONWARD_ULFM
ONWARD_HDF5_FITS
ONWARD_BLAS
ONWARD_SCALAPACK
ONWARD_ONNX
ONWARD_CHECK
ONWARD_PYTHON
ONWARD_LANGUAGES

ONWARD_PKGCONFIG
ONWARD_PACKAGES
AC_CONFIG_FILES([Makefile onward.pc src/fixed_ranks/world/onward-world.pc src/scalapack/onward-scalapack.pc])
AC_OUTPUT

AC_MSG_NOTICE([
  compiler      $CC $CFLAGS
  MPI           $MPI_LIBS
  ULFM          $onward_have_ulfm
  HDF5          $HDF5_LIBS
  OpenBLAS      $onward_have_BLAS (onward-train)
  ScaLAPACK     $onward_have_scalapack (trainer ridge)
  ONNX          $onward_have_onnx (onward ckpt export)
  Check         $onward_have_CHECK (unit tests)
  Python        $PYTHON (module onward)
  C++, Fortran  $onward_have_cxx, $onward_have_fortran (an example in each)
  -Werror       $enable_werror
  sanitizers    $enable_sanitizers])
