/* pager.h - shows a long text from its beginning through $PAGER or less. Without a terminal, the
 * text goes to standard output unchanged. */
#ifndef LAUNCH_PAGER_H
#define LAUNCH_PAGER_H

/* Returns the exit status. */
int pager_show(const char *text);

#endif
