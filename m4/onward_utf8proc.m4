# ONWARD_UTF8PROC: utf8proc brings the names of classes and columns to one form of Unicode. UTF8PROC_CFLAGS,
# UTF8PROC_LIBS.
AC_DEFUN([ONWARD_UTF8PROC], [
ONWARD_PKG_NEEDED([UTF8PROC], [libutf8proc], [-lutf8proc], [utf8proc.h], [utf8proc_NFKC_Casefold],
  [libutf8proc-dev], [utf8proc-devel], [libutf8proc])
])
