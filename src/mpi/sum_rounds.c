/* sum_rounds.c - see sum_rounds.h.
 *
 * On the way up the tree of groups a worker's slice gets shorter and covers more subtasks. At the
 * top it is a slice of the total. On the way down the same pairs of workers exchange the total. */
#include "mpi/sum_rounds.h"

#include <string.h>

#include "base/vectors.h"
#include "core/sumtree.h"
#include "onward.h"

/* One worker's view of a sum that is under way. */
struct rounds {
    const struct sumplan *plan;
    uint32_t rank;
    struct sum_messages *messages;
    char *scratch;                     /* the part that no round has used yet */
    char *partials[SUMTREE_MAX_NODES]; /* each points to the first element of the worker's slice */
    uint32_t partial_count;
    bool is_given[SUMTREE_MAX_NODES]; /* the partial lies in a vector of the caller */
};

/* A worker adds the narrow slice for its group, after it has added the wide one for its subgroup.
 */
struct round {
    struct lineup_range group, subgroup;
    struct sumplan_slice narrow, wide;
    size_t narrow_bytes;
    uint32_t subgroup_count, source_count;
    bool keeps; /* narrow lies within wide, so the worker sends nothing to itself */
};

static struct round make_round(const struct sumplan *plan, uint32_t rank,
                               const struct lineup_range groups[2])
{
    struct round round = {.group = groups[0],
                          .subgroup = groups[1],
                          .narrow = sumplan_slice(plan, groups[0], rank),
                          .wide = sumplan_slice(plan, groups[1], rank),
                          .subgroup_count = sumplan_subgroup_count(plan, groups[0])};
    round.narrow_bytes = (round.narrow.end - round.narrow.begin) * plan->element_bytes;
    round.source_count = plan->pieces ? plan->piece_count : round.subgroup_count;
    round.keeps = !plan->pieces && round.wide.begin <= round.narrow.begin &&
                  round.narrow.end <= round.wide.end;
    return round;
}

/* The nodes of the summation tree that a subgroup, or the worker of a piece, brings to a round. */
struct source {
    struct lineup_range group;
    struct sumtree_node nodes[SUMTREE_MAX_NODES];
    uint32_t node_count;
    bool is_kept; /* the worker has its slice of these nodes already */
};

static void find_source(const struct sumplan *plan, const struct round *round, uint32_t index,
                        struct source *source)
{
    const struct salvage_piece *piece = plan->pieces ? &plan->pieces[index] : NULL;
    source->group = piece ? (struct lineup_range){piece->worker, 1}
                          : sumplan_subgroup(plan, round->group, index);
    struct lineup_range subtasks = piece ? piece->range : sumplan_subtasks(plan, source->group);
    source->node_count =
        sumtree_cover(plan->subtask_count, subtasks.first, subtasks.count, source->nodes);
    source->is_kept = round->keeps && source->group.first == round->subgroup.first;
}

size_t sum_rounds_scratch_bytes(const struct sumplan *plan, uint32_t rank)
{
    struct lineup_range groups[SUMPLAN_MAX_ROUNDS + 1];
    struct source source;
    size_t bytes = 0;
    for (uint32_t level = sumplan_groups(plan, rank, groups); level-- > 0;) {
        struct round round = make_round(plan, rank, &groups[level]);
        for (uint32_t i = 0; i < round.source_count; i++) {
            find_source(plan, &round, i, &source);
            bytes += source.is_kept ? 0 : source.node_count * round.narrow_bytes;
        }
    }
    return bytes;
}

/* Posts one message for each worker of the group whose slice overlaps `slice`. bytes points to the
 * data of `slice`. */
static void post_pieces(const struct rounds *rounds, enum sum_direction direction,
                        struct lineup_range group, struct sumplan_slice slice, char *bytes,
                        bool skips_self)
{
    size_t element_bytes = rounds->plan->element_bytes;
    for (size_t begin = slice.begin; begin < slice.end;) {
        uint32_t peer = sumplan_owner(rounds->plan, group, begin);
        size_t end = sumplan_slice(rounds->plan, group, peer).end;
        end = end < slice.end ? end : slice.end;
        if (peer != rounds->rank || !skips_self)
            sum_messages_post(rounds->messages, direction,
                              bytes + (begin - slice.begin) * element_bytes,
                              (end - begin) * element_bytes, (int)peer);
        begin = end;
    }
}

/* The received slices lie in scratch in the order of their nodes. */
static int scatter(const struct rounds *rounds, const struct round *round)
{
    struct source source;
    char *next = rounds->scratch;
    for (uint32_t i = 0; i < round->source_count; i++) {
        find_source(rounds->plan, round, i, &source);
        for (uint32_t node = 0; node < source.node_count && !source.is_kept; node++) {
            post_pieces(rounds, SUM_RECEIVE, source.group, round->narrow, next, false);
            next += round->narrow_bytes;
        }
    }
    for (uint32_t node = 0; node < rounds->partial_count; node++)
        post_pieces(rounds, SUM_SEND, round->group, round->wide, rounds->partials[node],
                    round->keeps);
    return sum_messages_wait(rounds->messages);
}

/* The stack machine of sumtree.h, with a slice for each of its entries. */
struct fold {
    struct sumtree_stack stack;
    char *operands[SUMTREE_MAX_NODES];
    bool is_given[SUMTREE_MAX_NODES];
    size_t length, element_bytes;
    char *root; /* where the slice of the total belongs; adding into it saves a copy */
};

/* The caller's nodes are as large as can be, so no addition has two of them as its operands. The
 * sum goes into the other operand. */
static void fold_node(struct fold *fold, struct sumtree_node node, char *slice, bool is_given)
{
    uint32_t top = fold->stack.depth, all = fold->stack.n;
    fold->operands[top] = slice;
    fold->is_given[top] = is_given;
    uint32_t additions = sumtree_push(&fold->stack, node);
    struct sumtree_node first = fold->stack.nodes[0];
    bool is_root = sumtree_begin(first) == 0 && sumtree_end(first, all) == all;
    for (; additions > 0; additions--, top--) {
        char *left = fold->operands[top - 1], *right = fold->operands[top];
        char *out = is_root && top == 1 ? fold->root : fold->is_given[top - 1] ? right : left;
        vectors_add(fold->element_bytes, out, left, right, fold->length);
        fold->operands[top - 1] = out;
        fold->is_given[top - 1] = false;
    }
}

static char *take_slice(struct rounds *rounds, const struct round *round,
                        const struct source *source, uint32_t node)
{
    if (source->is_kept)
        return rounds->partials[node] +
               (round->narrow.begin - round->wide.begin) * rounds->plan->element_bytes;
    rounds->scratch += round->narrow_bytes;
    return rounds->scratch - round->narrow_bytes;
}

/* Adds the worker's slice of all subgroups' nodes in the order of the summation tree. */
static void fold_round(struct rounds *rounds, const struct round *round, char *total)
{
    const struct sumplan *plan = rounds->plan;
    struct source source;
    struct fold fold = {.length = round->narrow.end - round->narrow.begin,
                        .element_bytes = plan->element_bytes,
                        .root = total + round->narrow.begin * plan->element_bytes};
    sumtree_start(&fold.stack, plan->subtask_count);
    for (uint32_t i = 0; i < round->source_count && fold.length > 0; i++) {
        find_source(plan, round, i, &source);
        for (uint32_t node = 0; node < source.node_count; node++)
            fold_node(&fold, source.nodes[node], take_slice(rounds, round, &source, node),
                      source.is_kept && rounds->is_given[node]);
    }
    rounds->partial_count = fold.stack.depth;
    memcpy(rounds->partials, fold.operands, fold.stack.depth * sizeof *fold.operands);
    memcpy(rounds->is_given, fold.is_given, fold.stack.depth * sizeof *fold.is_given);
}

/* The worker has the narrow slice of the total, and gets the wide one. */
static int gather(const struct rounds *rounds, const struct round *round, char *total)
{
    size_t element_bytes = rounds->plan->element_bytes;
    post_pieces(rounds, SUM_RECEIVE, round->group, round->wide,
                total + round->wide.begin * element_bytes, true);
    for (uint32_t i = 0; i < round->subgroup_count; i++)
        post_pieces(rounds, SUM_SEND, sumplan_subgroup(rounds->plan, round->group, i),
                    round->narrow, total + round->narrow.begin * element_bytes, true);
    return sum_messages_wait(rounds->messages);
}

static uint32_t count_nodes(const struct sumplan *plan, struct lineup_range range)
{
    struct sumtree_node nodes[SUMTREE_MAX_NODES];
    return sumtree_cover(plan->subtask_count, range.first, range.count, nodes);
}

static void take_partials(struct rounds *rounds, void *const *partials)
{
    const struct sumplan *plan = rounds->plan;
    if (!plan->pieces)
        rounds->partial_count =
            count_nodes(plan, sumplan_subtasks(plan, (struct lineup_range){rounds->rank, 1}));
    for (uint32_t i = 0; plan->pieces && i < plan->piece_count; i++)
        if (plan->pieces[i].worker == rounds->rank)
            rounds->partial_count += count_nodes(plan, plan->pieces[i].range);
    for (uint32_t i = 0; i < rounds->partial_count; i++) {
        rounds->partials[i] = partials[i];
        rounds->is_given[i] = true;
    }
}

int sum_rounds_run(const struct sumplan *plan, uint32_t rank, struct sum_messages *messages,
                   void *const *partials, void *scratch, void *total)
{
    struct lineup_range groups[SUMPLAN_MAX_ROUNDS + 1];
    struct rounds rounds = {.plan = plan, .rank = rank, .messages = messages, .scratch = scratch};
    uint32_t count = sumplan_groups(plan, rank, groups);
    int code = ONWARD_OK;
    take_partials(&rounds, partials);
    if (count == 0)
        memcpy(total, partials[0], plan->length * plan->element_bytes);
    for (uint32_t level = count; level-- > 0 && code == ONWARD_OK;) {
        struct round round = make_round(plan, rank, &groups[level]);
        if ((code = scatter(&rounds, &round)) == ONWARD_OK)
            fold_round(&rounds, &round, total);
    }
    for (uint32_t level = 0; level < count && code == ONWARD_OK; level++) {
        struct round round = make_round(plan, rank, &groups[level]);
        code = gather(&rounds, &round, total);
    }
    return code;
}
