/* health_record.c - see health_record.h. */
#include "store/rundir/health_record.h"

#include <limits.h>
#include <sys/stat.h>

#include "base/words.h"
#include "store/rundir/run_file.h"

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

/* If the file cannot be written, the death counts as a kill. */
void health_record_excuse(const char *run, const char *host, int pid)
{
    char folder[PATH_MAX + 16], name[128];
    snprintf(folder, sizeof folder, "%s/evidence", run);
    snprintf(name, sizeof name, "%.80s.%d.json", host, pid);
    mkdir(folder, 0755);
    run_file_save(folder, name,
                  json_pack("{s:s, s:s, s:i}", "kind", "excuse", "host", host, "pid", pid), NULL);
}
