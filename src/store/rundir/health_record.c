/* health_record.c - see health_record.h. */
#include "store/rundir/health_record.h"

#include <stdlib.h>

#include "base/keeper_call.h"
#include "base/words.h"
#include "store/rundir/run_file.h"

static const double answer_limit_s = 1;

json_t *health_record_load(const char *run)
{
    json_t *root = run_file_load(run, HEALTH_RECORD), *list = json_object_get(root, "suspects");
    list = json_is_array(list) ? json_incref(list) : json_array();
    json_decref(root);
    return list;
}

const char *health_record_describe(const json_t *suspect, char line[HEALTH_LINE_BYTES])
{
    const char *host = "?", *text = "";
    int gpu = -1, count = 0, is_quarantined = 0;
    json_int_t step = 0;
    struct words words = words_start(line, HEALTH_LINE_BYTES);
    json_unpack((json_t *)suspect, "{s:s, s:i, s:i, s:b, s:I, s:s}", "host", &host, "gpu", &gpu,
                "count", &count, "quarantined", &is_quarantined, "step", &step, "text", &text);
    if (gpu >= 0)
        words_add(&words, "GPU %d of ", gpu);
    words_add(&words, "host %.80s %s %d %s in step %lld: %s", host,
              is_quarantined ? "is quarantined after" : "had", count,
              count == 1 ? "failure," : "failures, the last", (long long)step, text);
    for (char *each = line; *each; each++) /* The text is a program's, and goes to a terminal. */
        if ((unsigned char)*each < ' ')
            *each = '?';
    return line;
}

/* Without the launcher's answer the death may count as a kill. */
void health_record_excuse(const char *host, int pid)
{
    json_t *request = json_pack("{s:s, s:{s:s, s:s, s:i}}", "kind", "evidence", "facts", "kind",
                                "excuse", "host", host, "pid", pid);
    char *text = keeper_call_is_possible() ? json_dumps(request, JSON_COMPACT) : NULL;
    int call = text ? keeper_call(text) : -1;
    free(keeper_call_await(&call, answer_limit_s));
    keeper_call_end(&call);
    free(text);
    json_decref(request);
}
