# ONWARD_HDF5: the serial HDF5 (never the parallel one: a death inside a collective write cannot be
# survived). HDF5_CFLAGS, HDF5_LIBS.
AC_DEFUN([ONWARD_HDF5], [
ONWARD_PKG_NEEDED([HDF5], [hdf5-serial hdf5], [-lhdf5], [hdf5.h], [H5Pset_virtual], [libhdf5-dev], [hdf5-devel], [hdf5])
])

# ONWARD_HDF5_FITS: checks the HDF5 that was found, and learns its name. HDF5_SONAME.
AC_DEFUN([ONWARD_HDF5_FITS], [
AC_MSG_CHECKING([that this HDF5 is a serial one])
onward_saved_CPPFLAGS=$CPPFLAGS
CPPFLAGS="$CPPFLAGS $HDF5_CFLAGS"
AC_PREPROC_IFELSE([AC_LANG_SOURCE([[
#include <H5pubconf.h>
#ifdef H5_HAVE_PARALLEL
#error parallel
#endif]])],
  [AC_MSG_RESULT([yes])],
  [AC_MSG_RESULT([no])
   AC_MSG_ERROR([a serial HDF5 is needed (Debian: libhdf5-dev); set HDF5_CFLAGS and HDF5_LIBS to it])])
AC_MSG_CHECKING([that this HDF5 is 1.10 or later])
AC_PREPROC_IFELSE([AC_LANG_SOURCE([[
#include <H5public.h>
#if H5_VERS_MAJOR < 2 && H5_VERS_MINOR < 10
#error old
#endif]])],
  [AC_MSG_RESULT([yes])],
  [AC_MSG_RESULT([no])
   AC_MSG_ERROR([HDF5 1.10 or later is needed (Debian: libhdf5-dev)])])
# The name by which a program finds a shared HDF5 when it needs it (src/store/io/h5_late.h).
AC_MSG_CHECKING([how HDF5 can be loaded late])
onward_saved_LIBS=$LIBS
LIBS="$HDF5_LIBS $LIBS"
AC_ARG_VAR([HDF5_SONAME], [the name by which HDF5 is loaded, where a package renames it])
onward_hdf5_soname=$HDF5_SONAME
AS_IF([test -z "$onward_hdf5_soname"],
  [AC_LINK_IFELSE([AC_LANG_PROGRAM([[#include <hdf5.h>]], [[return H5open();]])],
    [onward_hdf5_soname=`LC_ALL=C objdump -p conftest$ac_exeext 2>/dev/null |
       sed -n 's/^ *NEEDED *\(libhdf5.*\)/\1/p' | head -n 1`])])
AS_IF([test -n "$onward_hdf5_soname"],
  [AC_DEFINE_UNQUOTED([HDF5_SONAME], ["$onward_hdf5_soname"], [the shared library, to load it late])])
AC_MSG_RESULT([${onward_hdf5_soname:-not at all}])
LIBS=$onward_saved_LIBS
AC_SEARCH_LIBS([dlopen], [dl]) # in the C library since glibc 2.34
CPPFLAGS=$onward_saved_CPPFLAGS
])
