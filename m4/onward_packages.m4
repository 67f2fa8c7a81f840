# ONWARD_PACKAGES: what packages and recipes say of onward; fills in the templates in packaging/.
AC_DEFUN([ONWARD_PACKAGES], [
PACKAGE_SUMMARY='ONWARD_FIELD([description])'
PACKAGE_DESCRIPTION='onward runs PyTorch, NumPy and MPI programs on one machine or several. When a
process or a host dies, the others share out its work, and go on from the same
step.'
PACKAGE_LICENSE='ONWARD_FIELD([license])'
AC_ARG_VAR([PACKAGER], [name and address of who builds packages, as in 'Jo <jo@example.org>'])
: "${PACKAGER:=onward packager <onward@example.org>}"
DEBIAN_DESCRIPTION=`echo "$PACKAGE_DESCRIPTION" | sed 's/^/ /'`
DEBIAN_DATE=`LC_ALL=C date -u -R -r "$srcdir/CHANGELOG.md"`
RPM_DATE=`LC_ALL=C date -u -r "$srcdir/CHANGELOG.md" '+%a %b %d %Y'`
AC_SUBST([PACKAGE_SUMMARY])
AC_SUBST([PACKAGE_DESCRIPTION])
AC_SUBST([PACKAGE_LICENSE])
AC_SUBST([DEBIAN_DESCRIPTION])
AC_SUBST([DEBIAN_DATE])
AC_SUBST([RPM_DATE])
AM_SUBST_NOTMAKE([PACKAGE_DESCRIPTION])
AM_SUBST_NOTMAKE([DEBIAN_DESCRIPTION])
AC_CONFIG_FILES([packaging/debian/changelog packaging/debian/control packaging/onward.spec packaging/onward.def
  packaging/easybuild/onward.eb packaging/spack/package.py packaging/conda/recipe.yaml])
AC_CONFIG_FILES([packaging/modulefiles/]AC_PACKAGE_VERSION[:packaging/modulefile.in])
])
