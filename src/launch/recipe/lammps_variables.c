/* lammps_variables.c - see lammps_variables.h. */
#include "launch/recipe/lammps_variables.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"

enum { NAME_BYTES = 256, MOST_DEPTH = 200, MOST_OPERANDS = 100000, MOST_TURNS = 100000 };

const char *lammps_word(const json_t *words, size_t index)
{
    const char *word = json_string_value(json_array_get(words, index));
    return word ? word : "";
}

size_t lammps_measure_quoted(const char *text)
{
    const char *quote = begins_with(text, "\"\"\"") ? "\"\"\"" : *text == '"' ? "\"" : "'";
    const char *end = *text == *quote ? strstr(text + strlen(quote), quote) : NULL;
    return end ? (size_t)(end - text) + strlen(quote) : 0;
}

/* ---- formulas ---- */

struct formula {
    const json_t *variables;
    const char *at;
    json_t *texts; /* Only a condition compares texts. Each gets a number here. */
    int depth, operands;
};

/* Of two operators with the same first letter, the longer one comes first. */
static const struct operation {
    const char *text;
    int rank;
} operations[] = {{"||", 1}, {"&&", 2}, {"==", 3}, {"!=", 3}, {"<=", 4},
                  {">=", 4}, {"<", 4},  {">", 4},  {"+", 5},  {"-", 5},
                  {"*", 6},  {"/", 6},  {"%", 6},  {"^", 7},  {NULL, 0}};
enum { UNARY_RANK = 8 };

static double apply(const struct operation *operation, double a, double b)
{
    const double results[] = {a || b,  a && b, a == b, a != b, a <= b, a >= b,     (a < b),
                              (a > b), a + b,  a - b,  a * b,  a / b,  fmod(a, b), pow(a, b)};
    return isfinite(a) && isfinite(b) ? results[operation - operations] : NAN;
}

static double read_terms(struct formula *formula, int least_rank);

static double read_whole(struct formula *formula, const char *text)
{
    const char *outer = formula->at;
    formula->at = text;
    double value = read_terms(formula, 1);
    value = *formula->at ? NAN : value;
    formula->at = outer;
    return value;
}

static double read_named(struct formula *formula, const char *name)
{
    static const struct {
        const char *name;
        double (*call)(double);
    } functions[] = {{"floor", floor}, {"ceil", ceil}, {"sqrt", sqrt}, {"abs", fabs}};
    if (formula->texts) {
        if (!json_object_get(formula->texts, name))
            json_object_set_new(formula->texts, name,
                                json_real(M_PI + (double)json_object_size(formula->texts)));
        return json_real_value(json_object_get(formula->texts, name));
    }
    if (begins_with(name, "v_"))
        return read_whole(formula, lammps_word(json_object_get(formula->variables, name + 2), 1));
    if (!strcmp(name, "round"))
        return floor(read_terms(formula, UNARY_RANK) + 0.5);
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (!strcmp(name, functions[i].name))
            return functions[i].call(read_terms(formula, UNARY_RANK));
    return strcmp(name, "PI") ? NAN : M_PI;
}

static double read_operand(struct formula *formula)
{
    char name[NAME_BYTES], *end;
    int length = 0;
    char first = *(formula->at += strspn(formula->at, " \t\n"));
    if (isalpha((unsigned char)first) && sscanf(formula->at, "%255[A-Za-z0-9_]%n", name, &length)) {
        formula->at += length;
        return read_named(formula, name);
    }
    if (isdigit((unsigned char)first) || first == '.') {
        double number = strtod(formula->at, &end);
        formula->at = end;
        return number;
    }
    if (!first || !strchr("(-!", first))
        return NAN;
    formula->at++;
    double value = read_terms(formula, first == '(' ? 1 : UNARY_RANK);
    if (isnan(value) || (first == '(' && *formula->at != ')'))
        return NAN;
    formula->at += first == '(';
    return first == '(' ? value : first == '-' ? -value : !value;
}

static double read_terms(struct formula *formula, int least_rank)
{
    bool is_bounded = ++formula->depth < MOST_DEPTH && ++formula->operands < MOST_OPERANDS;
    double value = is_bounded ? read_operand(formula) : NAN;
    while (!isnan(value)) {
        const struct operation *operation = operations;
        formula->at += strspn(formula->at, " \t\n");
        while (operation->text && !begins_with(formula->at, operation->text))
            operation++;
        if (!operation->text || operation->rank < least_rank)
            break;
        formula->at += strlen(operation->text);
        value = apply(operation, value, read_terms(formula, operation->rank + 1));
    }
    formula->depth--;
    return value;
}

double lammps_variables_decide(const json_t *variables, const char *condition)
{
    bool is_known = true;
    char *text = lammps_variables_substitute(variables, condition, &is_known);
    struct formula formula = {.variables = variables, .texts = json_object()};
    double value = text && is_known && formula.texts ? read_whole(&formula, text) : NAN;
    json_decref(formula.texts);
    free(text);
    return value;
}

/* ---- substitution ---- */

/* Returns the length of $x, ${name} or $(formula). */
static size_t measure_reference(const char *text)
{
    size_t length = 1;
    for (int depth = 0; text[length] && (length == 1 || depth > 0); length++)
        depth += (strchr("({", text[length]) != NULL) - (strchr(")}", text[length]) != NULL);
    return length;
}

static bool put_value(FILE *stream, const json_t *variables, const char *reference, size_t length)
{
    char *inner = length > 2 ? strndup(reference + 2, length - 3) : strndup(reference + 1, 1);
    const json_t *variable = inner ? json_object_get(variables, inner) : NULL;
    bool is_immediate = inner && reference[1] == '(', is_known;
    const char *text = is_immediate ? inner : lammps_word(variable, 1);
    if (is_immediate || !strcmp(lammps_word(variable, 0), "equal")) {
        double value = read_whole(&(struct formula){.variables = variables}, text);
        is_known = isfinite(value) && fprintf(stream, "%.*g", is_immediate ? 20 : 15, value) > 0;
    } else {
        is_known = json_array_size(variable) > 1 && !strchr(text, '$') && fputs(text, stream) >= 0;
    }
    free(inner);
    return is_known;
}

char *lammps_variables_substitute(const json_t *variables, const char *text, bool *is_known)
{
    char *result = NULL;
    size_t size;
    FILE *stream = open_memstream(&result, &size);
    for (size_t length; stream && *text; text += length) {
        length = *text == '$' ? measure_reference(text) : lammps_measure_quoted(text);
        length += length == 0;
        if (*text == '$' && put_value(stream, variables, text, length))
            continue;
        *is_known &= *text != '$';
        for (size_t i = 0; i < length; i++) /* An unknown formula stays one word. */
            if (*text != '$' || !isspace((unsigned char)text[i]))
                fputc(text[i], stream);
    }
    if (stream && fclose(stream) == 0)
        return result;
    free(result);
    return NULL;
}

/* ---- definitions ---- */

static void add_turns(json_t *variable, const json_t *words)
{
    size_t count = json_array_size(words);
    bool pads = !strcmp(lammps_word(words, count - 1), "pad");
    const char *last = lammps_word(words, count - 1 - pads);
    long first = count - pads > 4 ? atol(lammps_word(words, 3)) : 1;
    if (strchr(last, '$') || strchr(lammps_word(words, 3), '$') || first < 0 ||
        atol(last) > MOST_TURNS)
        return;
    for (long turn = first; turn <= atol(last); turn++)
        json_array_append_new(variable, json_sprintf("%0*ld", pads ? (int)strlen(last) : 0, turn));
}

void lammps_variables_define(json_t *variables, const json_t *words)
{
    const char *name = lammps_word(words, 1), *style = lammps_word(words, 2);
    bool is_loop = !strcmp(style, "loop"), is_list = !strcmp(style, "index");
    if (!strcmp(style, "delete"))
        json_object_del(variables, name);
    if (!strcmp(style, "delete") || ((is_loop || is_list) && json_object_get(variables, name)))
        return;
    json_t *variable = json_pack("[O]", json_array_get(words, 2));
    if (is_loop)
        add_turns(variable, words);
    if (!strcmp(style, "string")) {
        char *text = lammps_variables_substitute(variables, lammps_word(words, 3), &(bool){true});
        json_array_append_new(variable, json_string_nocheck(text));
        free(text);
    }
    for (size_t i = 3; (is_list || !strcmp(style, "equal")) && i < json_array_size(words); i++)
        json_array_append(variable, json_array_get(words, i));
    json_object_set_new_nocheck(variables, name, variable);
}

bool lammps_variables_advance(json_t *variables, const char *name)
{
    json_t *variable = json_object_get(variables, name);
    if (json_array_size(variable) > 2)
        return json_array_remove(variable, 1) == 0;
    json_object_del(variables, name);
    return false;
}
