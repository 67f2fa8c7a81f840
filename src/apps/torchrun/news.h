/* news.h - passes a script's warnings and wishes on to the launcher
 * (launch/supervise/script_news.h). */
#ifndef TORCHRUN_NEWS_H
#define TORCHRUN_NEWS_H

#include "onward.h"

/* `what` is "warning", "unsaved", "restart" or "end". Waits a moment for the launcher's answer, so
 * that the text is known there before this member ends. */
void news_tell(struct onward *ow, const char *what, const char *text);

#endif
