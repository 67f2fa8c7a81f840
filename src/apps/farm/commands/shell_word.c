/* shell_word.c - scans one word of a command, with its quotes and expansions. */
#include <ctype.h>

#include "apps/farm/commands/shell_cursor.h"

static bool scan_expansion(struct scan *scan, enum shell_layer around);

static bool is_of_name(shell_unit unit)
{
    return unit < 0x80 && (isalnum((int)unit) || unit == '_');
}

/* Takes a backslash and the unit behind it. `special` lists what it escapes; NULL means all. */
static void take_escape(struct scan *scan, const char *special)
{
    shell_unit next = peek(scan, 1);
    if (next && special && !is_in(next, special))
        *scan->out++ = '\\';
    want_plain(scan, next, "behind a backslash");
    if (next && next != '\n')
        *scan->out++ = next;
    scan->at += next ? 2 : 1;
}

static void scan_single(struct scan *scan)
{
    while (scan->at < scan->end && !skip(scan, "'"))
        take(scan, LAYER_SINGLE);
}

/* Only some shells know $'...'. They end it elsewhere than the others if it has \'. */
static void scan_dollar_single(struct scan *scan)
{
    while (scan->at < scan->end && !skip(scan, "'"))
        if (skip(scan, "\\n")) {
            *scan->out++ = '\n';
        } else if (peek(scan, 0) == '\\') {
            scan->is_unsure |= peek(scan, 1) == '\'';
            take_escape(scan, "\\'\"");
        } else {
            take(scan, LAYER_DOLLAR_SINGLE);
        }
}

static void scan_backquotes(struct scan *scan, bool in_double)
{
    shell_unit *begin = scan->out;
    while (scan->at < scan->end && !skip(scan, "`"))
        if (peek(scan, 0) == '\\')
            take_escape(scan, in_double ? "$`\\\"\n" : "$`\\\n");
        else
            take(scan, in_double ? LAYER_DOUBLE_BACKQUOTES : LAYER_BACKQUOTES);
    shell_scan_script(scan, (struct shell_span){begin, scan->out});
}

/* bash runs the commands in an array's index, whatever the quotes around an arithmetic value. */
void shell_scan_arithmetic(struct scan *scan, char open, char close, int unclosed)
{
    const char *before = scan->plain_only;
    scan->plain_only = "in arithmetic";
    while (scan->at < scan->end && unclosed > 0)
        if (!scan_expansion(scan, LAYER_DOUBLE)) {
            scan->is_unsure |= is_in(peek(scan, 0), "'\\");
            unclosed += (peek(scan, 0) == (shell_unit)open) - (peek(scan, 0) == (shell_unit)close);
            take(scan, LAYER_BARE);
        }
    scan->plain_only = before;
}

/* bash looks for <(...) within "${...}", in spite of all quotes. */
static void refuse_redirections(const struct scan *scan, struct shell_span span)
{
    for (; span.begin < span.end; span.begin++) {
        struct shell_value *value = value_of(scan, *span.begin);
        if (value && (memchr(value->text, '<', value->length) ||
                      memchr(value->text, '>', value->length) || *value->text == '('))
            want_plain(scan, *span.begin, "in \"${...}\"");
    }
}

/* Scans ${name...} behind its brace. Quotes work in a default value and in a pattern. */
static void scan_parameter(struct scan *scan, enum shell_layer around)
{
    const char *before = scan->plain_only;
    const shell_unit *begin = scan->at;
    bool is_bare = around == LAYER_BARE;
    while (is_of_name(peek(scan, 0)))
        scan->at++;
    bool has_word = is_in(peek(scan, peek(scan, 0) == ':'), "-=+?") || is_in(peek(scan, 0), "#%") ||
                    (is_bare && peek(scan, 0) == '/');
    if (!has_word || around == LAYER_DOCUMENT)
        scan->plain_only = "in ${...}";
    while (scan->at < scan->end && !skip(scan, "}")) {
        scan->is_unsure |= !is_bare && is_in(peek(scan, 0), "'`");
        if (peek(scan, 0) == '\\')
            take_escape(scan, NULL);
        else if (is_bare && skip(scan, "'"))
            scan_single(scan);
        else if (skip(scan, "\""))
            shell_scan_double(scan, false);
        else if (!scan_expansion(scan, around))
            take(scan, is_bare ? LAYER_BARE_QUOTED : LAYER_DOUBLE_PARAMETER);
    }
    if (!is_bare)
        refuse_redirections(scan, (struct shell_span){begin, scan->at});
    scan->plain_only = before;
}

/* The name stands in for the variable's value. A value behind the name must not lengthen it. */
static void scan_variable(struct scan *scan, enum shell_layer around)
{
    if (is_in(peek(scan, 0), "$#?!*@-")) {
        scan->at++;
        *scan->out++ = '_';
        return;
    }
    bool has_name = is_of_name(peek(scan, 0));
    if (!has_name)
        *scan->out++ = '$';
    while (is_of_name(peek(scan, 0)))
        *scan->out++ = *scan->at++;
    if (!has_name && peek(scan, 0) >= SHELL_VALUE) {
        want_plain(scan, peek(scan, 0), "behind a $");
        *scan->out++ = *scan->at++;
    } else if (peek(scan, 0) >= SHELL_VALUE) {
        take(scan, around == LAYER_BARE       ? LAYER_BARE_QUOTED
                   : around == LAYER_DOUBLE   ? LAYER_DOUBLE_AFTER_NAME
                   : around == LAYER_DOCUMENT ? LAYER_DOCUMENT_AFTER_NAME
                                              : around);
    }
}

static bool scan_enclosed(struct scan *scan, enum shell_layer around)
{
    if (skip(scan, "`"))
        scan_backquotes(scan, around == LAYER_DOUBLE);
    else if (skip(scan, "$(("))
        shell_scan_arithmetic(scan, '(', ')', 2);
    else if (skip(scan, "$["))
        shell_scan_arithmetic(scan, '[', ']', 1);
    else if (skip(scan, "$("))
        shell_scan_list(scan, true);
    else if (skip(scan, "${"))
        scan_parameter(scan, around == LAYER_DOUBLE ? LAYER_DOUBLE_PARAMETER : around);
    else
        return false;
    return true;
}

/* Scans what begins with $ or a backquote, or returns false. The word gets the marked values of an
 * expansion, or else its letters. */
static bool scan_expansion(struct scan *scan, enum shell_layer around)
{
    const shell_unit *begin = scan->at;
    shell_unit *out = scan->out;
    if (!is_in(peek(scan, 0), "$`"))
        return false;
    if (descend(scan) && scan_enclosed(scan, around)) {
        scan->out = out;
        for (const shell_unit *unit = begin; unit < scan->at; unit++)
            if (*unit >= SHELL_VALUE)
                *scan->out++ = *unit | EXPANDED;
        for (bool has_values = scan->out > out; !has_values && begin < scan->at; begin++)
            if (is_of_name(*begin))
                *scan->out++ = *begin;
    } else if (skip(scan, "$")) {
        scan_variable(scan, around);
    }
    scan->depth--;
    return true;
}

void shell_scan_double(struct scan *scan, bool in_document)
{
    enum shell_layer layer = in_document ? LAYER_DOCUMENT : LAYER_DOUBLE;
    while (scan->at < scan->end && (in_document || !skip(scan, "\""))) {
        /* Shells differ on \" in backquotes in a here-document. */
        scan->is_unsure |= in_document && peek(scan, 0) == '`';
        if (peek(scan, 0) == '\\')
            take_escape(scan, in_document ? "$`\\\n" : "$`\\\"\n");
        else if (!scan_expansion(scan, layer))
            take(scan, layer);
    }
}

/* A plain value needs quotes where it would become a file descriptor, or a list in bash's braces.
 */
static enum shell_layer bare_layer(const struct scan *scan, bool is_first, bool in_braces)
{
    const struct shell_value *value = value_of(scan, peek(scan, 0));
    if (!value)
        return LAYER_BARE;
    bool is_descriptor = is_first && is_in(peek(scan, 1), "<>") &&
                         strspn(value->text, "0123456789") >= value->length;
    bool is_list = in_braces && (memchr(value->text, ',', value->length) ||
                                 memmem(value->text, value->length, "..", 2));
    return is_descriptor || is_list ? LAYER_BARE_QUOTED : LAYER_BARE;
}

struct shell_span shell_scan_word(struct scan *scan)
{
    struct shell_span word = {scan->out, NULL};
    bool in_braces = false;
    while (scan->at < scan->end && !is_in(peek(scan, 0), " \t\n;&|<>()")) {
        in_braces |= peek(scan, 0) == '{';
        if (peek(scan, 0) == '\\')
            take_escape(scan, NULL);
        else if (skip(scan, "'"))
            scan_single(scan);
        else if (skip(scan, "$'"))
            scan_dollar_single(scan);
        else if (skip(scan, "\"") || skip(scan, "$\""))
            shell_scan_double(scan, false);
        else if (!scan_expansion(scan, LAYER_BARE))
            take(scan, bare_layer(scan, scan->out == word.begin, in_braces));
    }
    word.end = scan->out;
    return word;
}
