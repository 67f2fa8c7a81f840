/* inject.c - parses the grammar of inject.h, one fault at a time, on a bounded copy of each. */
#include "base/inject.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum { FAULT_BYTES = 160, USUAL_FACTOR = 2, MOST_FACTOR = 1000 };

static bool take_number(const char *text, int64_t limit, int64_t *number)
{
    char *end;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (end == text || *end != '\0' || errno != 0 || value < 0 || value > limit)
        return false;
    *number = value;
    return true;
}

/* Returns the rest of a text that starts with `prefix`, or NULL. */
static const char *after(const char *text, const char *prefix)
{
    size_t length = strlen(prefix);
    return strncmp(text, prefix, length) == 0 ? text + length : NULL;
}

/* Returns the index of `text` in names[1] to names[last], or 0. */
static unsigned find_name(const char *text, const char *const *names, unsigned last)
{
    for (unsigned i = 1; i <= last; i++)
        if (names[i] && strcmp(text, names[i]) == 0)
            return i;
    return 0;
}

static bool parse_target(const char *text, struct inject_fault *fault)
{
    static const char *const names[] = {[INJECT_CONTROLLER] = "controller",
                                        [INJECT_SPARE] = "spare",
                                        [INJECT_NEWCOMER] = "newcomer"};
    const char *value;
    int64_t number;
    fault->target = find_name(text, names, INJECT_NEWCOMER);
    if (fault->target)
        return true;
    if ((value = after(text, "worker=")) && take_number(value, INT32_MAX, &number)) {
        fault->target = INJECT_WORKER;
        fault->index = (int32_t)number;
        return true;
    }
    if ((value = after(text, "host=")) && *value && strlen(value) < sizeof fault->host) {
        fault->target = INJECT_HOST;
        strcpy(fault->host, value);
        return true;
    }
    return false;
}

static bool parse_phase(const char *text, struct inject_fault *fault)
{
    static const char *const names[] = {
        [INJECT_PHASE_SUM] = "sum",         [INJECT_PHASE_CHECKPOINT] = "checkpoint",
        [INJECT_PHASE_FINISH] = "finish",   [INJECT_PHASE_SHRINK] = "shrink",
        [INJECT_PHASE_JOIN] = "join",       [INJECT_PHASE_REFORM] = "reform",
        [INJECT_PHASE_OPEN] = "open",       [INJECT_PHASE_SPLIT] = "split",
        [INJECT_PHASE_STATE] = "state",     [INJECT_PHASE_AGREE] = "agree",
        [INJECT_PHASE_COMMIT] = "commit",   [INJECT_PHASE_SPAWN] = "spawn",
        [INJECT_PHASE_COMPARE] = "compare", [INJECT_PHASE_REPEAT] = "repeat",
        [INJECT_PHASE_VERDICT] = "verdict",
    };
    fault->trigger = INJECT_AT_PHASE;
    fault->phase = find_name(text, names, INJECT_PHASE_LAST);
    return fault->phase != 0;
}

static bool parse_trigger(const char *text, struct inject_fault *fault)
{
    const char *value;
    if ((value = after(text, "step=")) && take_number(value, INT64_MAX, &fault->step)) {
        fault->trigger = INJECT_AT_STEP;
        return true;
    }
    return (value = after(text, "phase=")) && parse_phase(value, fault);
}

static bool parse_kind(const char *text, struct inject_fault *fault)
{
    static const char *const names[] = {
        [INJECT_KILL] = "kill",  [INJECT_STOP] = "stop",   [INJECT_FLIP] = "flip",
        [INJECT_SLOW] = "slow",  [INJECT_ERROR] = "error", [INJECT_HANG] = "hang",
        [INJECT_WRONG] = "wrong"};
    const char *value = after(text, "slow=");
    char *end;
    fault->kind = value ? INJECT_SLOW : find_name(text, names, INJECT_WRONG);
    if (fault->kind != INJECT_SLOW)
        return fault->kind != 0;
    fault->factor = value ? strtod(value, &end) : USUAL_FACTOR;
    return (!value || *end == '\0') && fault->factor >= 1 && fault->factor <= MOST_FACTOR;
}

/* Only workers compute, so only a worker can have a bit flipped. */
static bool may_flip(const struct inject_fault *fault)
{
    return fault->target == INJECT_WORKER &&
           (fault->trigger == INJECT_AT_STEP || fault->phase == INJECT_PHASE_SUM);
}

static bool parse_fault(char *text, struct inject_fault *fault)
{
    memset(fault, 0, sizeof *fault);
    char *target = strchr(text, ':'), *trigger = strchr(text, '@');
    if (!target || !trigger || trigger < target)
        return false;
    char *last = text + strlen(text) - 1;
    fault->is_lasting = *last == '+';
    if (fault->is_lasting)
        *last = '\0';
    *target++ = '\0';
    *trigger++ = '\0';
    if (!parse_kind(text, fault) || !parse_target(target, fault) || !parse_trigger(trigger, fault))
        return false;
    if (fault->kind == INJECT_FLIP && !may_flip(fault))
        return false;
    if (fault->is_lasting && (fault->kind < INJECT_ERROR || fault->target != INJECT_HOST))
        return false;
    if (fault->kind >= INJECT_SLOW)
        return fault->trigger == INJECT_AT_STEP &&
               (fault->target == INJECT_WORKER || fault->target == INJECT_HOST);
    bool has_steps = fault->target != INJECT_SPARE && fault->target != INJECT_NEWCOMER;
    bool is_of_change = fault->trigger == INJECT_AT_PHASE && fault->phase >= INJECT_PHASE_SHRINK &&
                        fault->phase <= INJECT_PHASE_COMMIT;
    return has_steps || is_of_change;
}

int inject_parse(const char *text, struct inject_fault *faults, int max, int *count,
                 struct error *error)
{
    int parsed = 0;
    *count = 0;
    for (const char *rest = text; rest; parsed++) {
        const char *comma = strchr(rest, ',');
        size_t length = comma ? (size_t)(comma - rest) : strlen(rest);
        char one[FAULT_BYTES] = "";
        if (parsed == max)
            return error_set(error, ONWARD_ERR_INPUT, "--inject: more than %d faults", max);
        if (length < sizeof one)
            memcpy(one, rest, length);
        if (length >= sizeof one || !parse_fault(one, &faults[parsed]))
            return error_set(error, ONWARD_ERR_INPUT,
                             "--inject: '%.*s': expected kill|stop:worker=RANK|controller|spare|"
                             "newcomer|host=NAME@step=STEP|phase=sum|checkpoint|finish|shrink|"
                             "join|reform|open|split|state|agree|commit|spawn|compare|repeat|"
                             "verdict, flip:worker=RANK@step=STEP|phase=sum, "
                             "error|hang|wrong:worker=RANK@step=STEP|host=NAME@step=STEP[+], or "
                             "slow[=FACTOR]:worker=RANK|host=NAME@step=STEP",
                             (int)(length < FAULT_BYTES ? length : FAULT_BYTES), rest);
        rest = comma ? comma + 1 : NULL;
    }
    *count = parsed;
    return ONWARD_OK;
}
