/* shell_scan.c - see shell_scan.h.
 *
 * The scanner descends through quotes and expansions, and removes the quotes of each word as the
 * shell would. Words that are the script of another shell are then scanned again, which adds a
 * layer to their values. */
#include "apps/farm/commands/shell_scan.h"

#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/shell_cursor.h"

enum { MAX_DOCUMENTS = 8 };

struct document {
    struct shell_span delimiter;
    bool is_literal, strips_tabs, is_script;
};

/* The state of a list of commands. */
struct list {
    struct shell_span *words; /* of the current simple command */
    struct shell_span input;  /* the word behind its <<< */
    uint32_t word_count, open_cases;
    bool at_start, in_test; /* a keyword may follow; [[ has been seen */
    struct document documents[MAX_DOCUMENTS];
    uint32_t document_count, first_document; /* the first one of the current command */
};

/* Scans units as a command of their own. Unquoted words never outgrow twice their source, even with
 * a blank behind each. */
void shell_scan_script(const struct scan *outer, struct shell_span script)
{
    size_t count = (size_t)(script.end - script.begin);
    shell_unit *buffer = malloc((2 * count + 2) * sizeof *buffer);
    struct scan scan = *outer;
    scan.at = script.begin;
    scan.end = script.end;
    scan.out = buffer;
    if (buffer)
        shell_scan_list(&scan, false);
    scan.command->lacks_memory |= !buffer;
    free(buffer);
}

/* In `sh -c {}' or `eval $(make {})' the user asks for a value, or a result, to be run. */
static void scan_inner_script(const struct scan *scan, struct shell_span script)
{
    const shell_unit *unit = script.begin;
    while (unit < script.end && (*unit & EXPANDED))
        unit++;
    if (unit < script.end && script.end - script.begin > 1)
        shell_scan_script(scan, script);
}

static void add_word(struct scan *scan, struct list *list)
{
    struct shell_span source = {scan->at, NULL}, word = shell_scan_word(scan);
    source.end = scan->at;
    if (is_in(peek(scan, 0), "<>") && shell_word_is(source, " 0 1 2 3 4 5 6 7 8 9 ")) {
        scan->out--;
        return;
    }
    *scan->out++ = ' ';
    list->words[list->word_count++] = word;
    list->in_test |= shell_word_is(source, " [[ ");
    list->open_cases += list->at_start && shell_word_is(source, " case ");
    list->open_cases -= list->at_start && list->open_cases > 0 && shell_word_is(source, " esac ");
    list->at_start &= shell_word_is(source, " ! { if then elif else while until do time ");
}

/* The word behind a redirection is no argument. It stays in the buffer only if it is needed later.
 * Arguments behind it are then no longer adjacent, which costs a script one harmless word. */
static void scan_redirection(struct scan *scan, struct list *list)
{
    bool is_input = skip(scan, "<<<"), is_document = !is_input && skip(scan, "<<");
    struct document document = {.strips_tabs = is_document && skip(scan, "-")};
    scan->at += !is_input && !is_document;
    while (is_in(peek(scan, 0), "<>&| \t"))
        scan->at++;
    const shell_unit *source = scan->at;
    shell_unit *out = scan->out;
    document.delimiter = shell_scan_word(scan);
    if (!is_input && !is_document) {
        scan->out = out;
        return;
    }
    *scan->out++ = ' ';
    if (is_input) {
        list->input = document.delimiter;
        return;
    }
    for (; source < scan->at; source++) {
        document.is_literal |= is_in(*source, "'\"\\");
        scan->is_unsure |= *source >= SHELL_VALUE || is_in(*source, "$`");
    }
    scan->is_unsure |= list->document_count == MAX_DOCUMENTS;
    if (list->document_count < MAX_DOCUMENTS)
        list->documents[list->document_count++] = document;
}

static void end_command(struct scan *scan, struct list *list)
{
    const struct shell_span *words = list->words;
    bool reads_input;
    scan_inner_script(scan, shell_find_script(words, list->word_count, &reads_input));
    if (reads_input)
        scan_inner_script(scan, list->input);
    for (; list->first_document < list->document_count; list->first_document++)
        list->documents[list->first_document].is_script = reads_input;
    for (uint32_t i = 1; i < list->word_count; i++)
        if (shell_word_is(words[0], " let "))
            want_all_plain(scan, words[i], "in arithmetic");
        else if (list->in_test && i + 1 < list->word_count &&
                 shell_word_is(words[i], " -eq -ne -lt -le -gt -ge "))
            want_all_plain(scan, (struct shell_span){words[i - 1].begin, words[i + 1].end},
                           "in arithmetic");
    list->word_count = 0;
    list->input = (struct shell_span){NULL, NULL};
    list->at_start = true;
}

/* Returns whether a line, with its values in place, is the delimiter. */
static bool is_delimiter(const struct scan *scan, struct shell_span line, struct shell_span word)
{
    for (; line.begin < line.end; line.begin++) {
        const struct shell_value *value = value_of(scan, *line.begin);
        for (size_t i = 0; i < (value ? value->length : 1); i++)
            if (word.begin == word.end ||
                *word.begin++ != (value ? (unsigned char)value->text[i] : *line.begin))
                return false;
    }
    return word.begin == word.end;
}

/* Moves behind a here-document, and returns its body. Values that could end it are refused. */
static struct shell_span find_body(struct scan *scan, const struct document *document)
{
    struct shell_span body = {scan->at, scan->at};
    while (scan->at < scan->end) {
        while (document->strips_tabs && skip(scan, "\t"))
            ;
        struct shell_span line = {scan->at, scan->at};
        while (scan->at < scan->end && !skip(scan, "\n"))
            line.end = ++scan->at;
        bool ends = is_delimiter(scan, line, document->delimiter), has_values = false;
        for (const shell_unit *unit = line.begin; unit < line.end; unit++) {
            struct shell_value *value = value_of(scan, *unit);
            has_values |= value != NULL;
            if (value && (ends || memchr(value->text, '\n', value->length) ||
                          (document->strips_tabs && *value->text == '\t')))
                value->unsafe_place = "in a here-document, whose lines it would change";
        }
        if (ends && !has_values)
            break;
        scan->is_unsure |= !document->is_literal && line.end > line.begin && line.end[-1] == '\\';
        body.end = scan->at;
    }
    return body;
}

static void scan_documents(struct scan *scan, struct list *list)
{
    for (uint32_t i = 0; i < list->document_count; i++) {
        const struct document *document = &list->documents[i];
        struct shell_span body = find_body(scan, document);
        struct scan inner = *scan;
        inner.at = body.begin;
        inner.end = body.end;
        if (!document->is_literal) {
            shell_scan_double(&inner, true);
            body = (struct shell_span){scan->out, inner.out};
        } else if (scan->is_unsure) {
            want_all_plain(scan, body, IN_DOUBT);
        }
        if (document->is_script)
            scan_inner_script(&inner, body);
    }
    list->document_count = list->first_document = 0;
}

/* The inner commands use the buffer, but are no words of the outer one. */
static void scan_parentheses(struct scan *scan, struct list *list)
{
    shell_unit *out = scan->out;
    if (skip(scan, "("))
        shell_scan_arithmetic(scan, '(', ')', 2);
    else
        shell_scan_list(scan, true);
    scan->out = out;
    list->at_start = true;
}

void shell_scan_list(struct scan *scan, bool in_parentheses)
{
    struct list list = {.words = malloc((size_t)(scan->end - scan->at + 1) * sizeof *list.words),
                        .at_start = true};
    scan->command->lacks_memory |= !list.words;
    for (descend(scan); list.words && scan->at < scan->end;) {
        shell_unit unit = peek(scan, 0);
        if (skip(scan, " ") || skip(scan, "\t") || skip(scan, "\\\n"))
            continue;
        if (unit == '#') {
            shell_unit *out = scan->out;
            while (scan->at < scan->end && peek(scan, 0) != '\n')
                take(scan, LAYER_COMMENT);
            scan->out = out;
        } else if (skip(scan, "(")) {
            scan_parentheses(scan, &list);
        } else if (is_in(unit, "<>")) {
            scan_redirection(scan, &list);
        } else if (!is_in(unit, "\n;&|)")) {
            add_word(scan, &list);
        } else {
            scan->at++;
            if (unit == ')' && in_parentheses && list.open_cases == 0)
                break;
            end_command(scan, &list);
            if (unit == '\n')
                scan_documents(scan, &list);
        }
    }
    if (list.words)
        end_command(scan, &list);
    scan->is_unsure |= list.document_count > 0; /* the body follows outside the parentheses */
    scan->depth--;
    free(list.words);
}

/* Plain values need no layers, unless they meet a variable, a brace or a redirection. Most farms
 * have only such values, and are spared the scan. */
static bool needs_scan(const struct scan *scan)
{
    const struct shell_command *command = scan->command;
    for (uint32_t i = 0; i < command->unit_count; i++) {
        const struct shell_value *value = value_of(scan, command->units[i]);
        if (value ? !shell_is_plain(value->text, value->length) ||
                        (i + 1 < command->unit_count && command->units[i + 1] == '>')
                  : is_in(command->units[i], "$<{"))
            return true;
    }
    return false;
}

void shell_scan(struct shell_command *command)
{
    const struct scan scan = {.command = command};
    if (needs_scan(&scan))
        shell_scan_script(
            &scan, (struct shell_span){command->units, command->units + command->unit_count});
}
