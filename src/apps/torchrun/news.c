/* news.c - see news.h. */
#include "apps/torchrun/news.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "apps/torchrun/protocol.h"
#include "base/keeper_call.h"
#include "base/say.h"
#include "runtime/member/handle.h"
#include "store/rundir/run_file.h"

static const double answer_limit_s = 1;

void news_tell(struct onward *ow, const char *what, const char *text)
{
    char line[SCRIPT_TEXT_BYTES + 1];
    snprintf(line, sizeof line, "%s", text);
    for (char *each = run_file_mend_text(line); *each; each++) /* The text goes to a terminal. */
        if ((unsigned char)*each < ' ')
            *each = ' ';
    json_t *request = json_pack("{s:s, s:I, s:s, s:s}", "kind", "script", "incarnation",
                                (json_int_t)ow->run.incarnation, "what", what, "text", line);
    char *dumped = keeper_call_is_possible() ? json_dumps(request, JSON_COMPACT) : NULL;
    int call = dumped ? keeper_call(dumped) : -1;
    if (call < 0)
        say("%s", line);
    free(keeper_call_await(&call, answer_limit_s));
    keeper_call_end(&call);
    free(dumped);
    json_decref(request);
}
