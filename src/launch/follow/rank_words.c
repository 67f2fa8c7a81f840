/* rank_words.c - see rank_words.h.
 *
 * A phrase is a piece of the format that has made the text, as in a catalog of translations. Single
 * words are never replaced, because a host or a file may be called worker-1.
 * tests/unit/launch/follow/rank_words.sh fails if a phrase is no longer in the sources. */
#include "launch/follow/rank_words.h"

#include <stdbool.h>
#include <string.h>

#include "base/words.h"

enum { MOST_VALUES = 6 };

static const struct phrase {
    const char *format;
    const char *replacement; /* $1 is the format's first value. NULL keeps the phrase. */
    enum rank_words_use use;
} phrases[] = {
    /* who */
    {"worker %d (member %u, process %d on host %s)", "rank $1 on host $4", 0},
    {"worker %d (process %d on host %s)", "rank $1 on host $3", 0},
    {"worker %u (member %u, host %s)", "rank $1 on host $3", 0},
    {"a spawned member that had not joined (process %d on host %s)", "process $1 on host $2", 0},
    {"a spawned member (process %d on host %s)", "process $1 on host $2", 0},
    {"member %u (process %d on host %s)", "onward's process $2 on host $3", 0},
    {"mpirun (process %d on host %s)", "onward's process $1 on host $2", 0},
    {"a worker hung", "a rank hung", 0},
    {"a worker died", "a rank died", 0},
    {"a worker was lost", "a rank was lost", 0},
    {"a worker's log", "a rank's output", 0},
    {"worker %d of %d called ", "rank $1 of $2 called ", 0},

    /* why the ranks start again */
    {"mpirun went down (", "onward's own processes ended (", 0},
    {"mpirun ended (%s) before the program opened its task",
     "onward's own processes ended ($1) before the program had started", 0},
    {"it lost its daemon on host ", "they lost the connection to host ", 0},
    {"the controller was silent for ", "onward's own processes were silent for ", 0},
    {"no worker has come back from its step for ", "no rank ended its step for ", 0},
    {"all workers waited for a transfer", "all ranks waited for a transfer", 0},
    {", and another worker could not leave the discarded step", "", 0},
    {"all ranks ended, and mpirun did not", "all ranks ended, and onward's processes did not", 0},
    {"%u of %u members are missing, and none can be spawned", "$1 of $2 ranks are missing", 0},
    {"fewer workers are left than the minimum (--min)", "a rank was lost", 0},
    {"a member was lost, and MPI runs without fault tolerance: start with mpirun --with-ft ulfm",
     "a rank was lost", 0},
    {"the lineup could not be formed again in %d passes", "the ranks could not meet again", 0},
    {"the task ended without this worker", "the task ended without this rank", 0},
    {"the controller did not answer as this member opened", "onward's own process did not answer",
     0},

    /* hosts */
    {"mpirun lost its daemon there twice", "onward's processes died there twice", 0},
    {"since too few workers would be left", "since too few hosts would be left", 0},
    {"a member that stops there", "a rank that stops there", 0},
    {"processes of an older incarnation", "processes of an earlier start", 0},
    {"its keeper or agent was killed", "onward's process there was killed", 0},
    {"only %u worker%s fit on the hosts that answer", "the hosts that answer fit only $1 rank$2",
     RANK_WORDS_WAIT},
    {"with room for %u worker%s: expected room for at least %u (--min)",
     "with room for $1 rank$2: expected room for $3", 0},
    {"room for fewer workers than the minimum of %u (--min)", "no room for $1 ranks", 0},
    {"from the next start of mpirun on; until then its members stay, unless they are drained",
     "from the next restart on; until then its ranks stay, unless it is drained", 0},
    {"too few hosts are left for the ranks: the task saves step %lld, and waits 0 s for another "
     "host (--wait)",
     "no spare host is left, so the task saves step $1 and stops. A spare would keep it going",
     RANK_WORDS_WAIT},
    {"too few hosts are left for the ranks: the task saves", NULL, RANK_WORDS_WAIT},
    {"is quarantined after", NULL, RANK_WORDS_NEWS},
    {"was lost: the task goes on without it", NULL, RANK_WORDS_NEWS},
    {"the line and its variables now name %s in the place of ", "the command now has $1 for ",
     RANK_WORDS_REMARK},
    {": what may be left of the task there was not ended", "", RANK_WORDS_LOG_ONLY},
    {"was given back to ", NULL, RANK_WORDS_NEWS},

    /* saved state */
    {"since the workers hold different states", "since the ranks hold different states", 0},
    {"other members hold other bits", "other hosts hold other bits", 0},
    {"describes for %u workers", "describes for $1 ranks", 0},
    {"no worker that has the newest state", "no host that has the newest state", 0},
    {"the checkpoint of step %lld came too late for member %u", "", RANK_WORDS_LOG_ONLY},
    {" complete steps are done again, from ", "", RANK_WORDS_LOG_ONLY},
    {"goes on from what its earlier run has stored in ", NULL, RANK_WORDS_NEWS},
    {" can be written again; for ", NULL, RANK_WORDS_NEWS},
    {"this restore is not checked", NULL, RANK_WORDS_REMARK},
    {"so it begins anew", NULL, RANK_WORDS_REMARK},
    {"onward: %s goes on from ", NULL, RANK_WORDS_REMARK},

    /* spawns, which never help fixed ranks */
    {"MPI has refused to spawn", "", RANK_WORDS_LOG_ONLY},
    {"MPI cannot spawn onto other hosts", "", RANK_WORDS_LOG_ONLY},
    {"%u spawned workers ", "", RANK_WORDS_LOG_ONLY},
    {"%u members stay spare", "", RANK_WORDS_LOG_ONLY},

    /* the end */
    {"s are left of the time of the job (--end-time)", NULL, RANK_WORDS_NEWS},
    {"mpirun starts once more, so that its programs save their step",
     "onward saves the newest step", RANK_WORDS_NEWS},
    {"all members ended in order", "all ranks ended in order", 0},
    {"no step was completed by several lineups in a row",
     "no step was completed in several starts in a row", 0},
    {"after step %lld in %d incarnations", "after step $1 in $2 starts", 0},
};

struct value {
    const char *text;
    int length;
};

/* Returns the end of the phrase in `text`, or NULL if the text does not begin with it. A number
 * takes all its digits, and a string is as short as possible. */
static const char *match(const char *format, const char *text, struct value *values)
{
    for (; *format && *format != '%'; format++, text++)
        if (*text != *format)
            return NULL;
    if (!*format)
        return text;
    const char *rest = format + strcspn(format, "dsu") + 1, *end = NULL;
    bool is_number = rest[-1] != 's';
    *values = (struct value){text, is_number ? (int)strspn(text, "0123456789") : 0};
    if (is_number)
        return values->length > 0 ? match(rest, text + values->length, values + 1) : NULL;
    while (!(end = match(rest, text + values->length, values + 1)) && text[values->length])
        values->length++;
    return end;
}

static void add_replacement(struct words *words, const char *text, const struct value *values)
{
    for (; *text; text++) {
        struct value value = *text == '$' ? values[*++text - '1'] : (struct value){text, 1};
        words_add(words, "%.*s", value.length, value.text);
    }
}

enum rank_words_use rank_words(const char *text, char *reworded, size_t reworded_bytes)
{
    const struct phrase *const last = phrases + sizeof phrases / sizeof *phrases;
    struct words words = words_start(reworded, reworded_bytes);
    enum rank_words_use use = RANK_WORDS_WARNING;
    for (const char *end; *text; text = end) {
        struct value values[MOST_VALUES] = {{NULL, 0}};
        const struct phrase *phrase = phrases;
        while (phrase < last && !(end = match(phrase->format, text, values)))
            phrase++;
        end = end ? end : text + 1;
        if (phrase < last && phrase->use > use)
            use = phrase->use;
        if (phrase < last && phrase->replacement)
            add_replacement(&words, phrase->replacement, values);
        else
            words_add(&words, "%.*s", (int)(end - text), text);
    }
    return use;
}
