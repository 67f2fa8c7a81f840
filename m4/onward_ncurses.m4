# ONWARD_NCURSES: ncurses with wide characters draws the live view of onward top. NCURSES_CFLAGS, NCURSES_LIBS.
AC_DEFUN([ONWARD_NCURSES], [
ONWARD_PKG_NEEDED([NCURSES], [ncursesw], [-lncursesw], [curses.h], [newterm],
  [libncurses-dev], [ncurses-devel], [ncurses])
])
