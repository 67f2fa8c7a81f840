# ONWARD_ZIP: libzip writes the .npz files of onward ckpt export. ZIP_CFLAGS, ZIP_LIBS.
AC_DEFUN([ONWARD_ZIP], [
ONWARD_PKG_NEEDED([ZIP], [libzip], [-lzip], [zip.h], [zip_file_set_mtime],
  [libzip-dev], [libzip-devel], [libzip])
])
