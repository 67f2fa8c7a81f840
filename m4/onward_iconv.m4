# ONWARD_ICONV: glibc has iconv. Where the header of GNU libiconv comes first, as in an environment of conda, its
# library is needed, too.
AC_DEFUN([ONWARD_ICONV], [
AC_CHECK_DECL([_LIBICONV_VERSION], [LIBS="-liconv $LIBS"], [], [[#include <iconv.h>]])
])
