/* recipe_file.c - see recipe_file.h. */
#include "launch/recipe/recipe_file.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/match.h"
#include "base/portable.h"
#include "base/words.h"
#include "launch/recipe/pattern.h"

enum kind { TEXT, FORM, EXPRESSION, NUMBER, SIGNAL, CHOICE, MAPPING, VALUES };
enum { MOST_DEPTH = 8 };

struct key {
    const char *name;
    enum kind kind;
    bool is_list, is_needed;
    const struct shape *shape;  /* of a mapping */
    const char *const *choices; /* of a choice */
    const char *with;           /* another key that this one needs */
};

struct shape {
    const struct key *keys;    /* ends with a key without a name */
    const char *const *one_of; /* At least one of these keys must be there. */
    const char *const *also;   /* and one of these */
    const char *bare;          /* A bare text stands for a mapping with this key. */
};

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define KEYS(...) ((const struct key[]){__VA_ARGS__, {.name = NULL}})
#define KEY(key, of, ...)                                                                          \
    {                                                                                              \
        .name = key, .kind = of, __VA_ARGS__                                                       \
    }
#define ITEMS(key, of) KEY(key, MAPPING, .is_list = true, .shape = &of)
#define TEST_KEYS                                                                                  \
    ITEMS("if", test), KEY("in", FORM, ), KEY("after", EXPRESSION, ), KEY("before", EXPRESSION, ), \
        KEY("has", EXPRESSION, ), KEY("lacks", EXPRESSION, ), KEY("only", EXPRESSION, ),           \
        KEY("of", EXPRESSION, .with = "only")

static const struct shape test;
static const struct shape test = {.keys = KEYS(TEST_KEYS), .one_of = LIST("has", "lacks", "only")};
static const struct shape check = {
    .keys = KEYS(TEST_KEYS, KEY("or_refuse", TEXT, ), KEY("or_warn", TEXT, )),
    .one_of = LIST("or_refuse", "or_warn"),
    .also = LIST("has", "lacks", "only")};
static const struct shape value = {
    .keys = KEYS(ITEMS("if", test), KEY("option", TEXT, .is_list = true), KEY("in", FORM, ),
                 KEY("has", EXPRESSION, ), KEY("text", FORM, )),
    .one_of = LIST("option", "has", "text"),
    .bare = "text"};
static const struct shape stop = {
    .keys = KEYS(ITEMS("if", test), KEY("signal", SIGNAL, ), KEY("file", FORM, ),
                 KEY("text", TEXT, .with = "file"), KEY("status", NUMBER, .is_list = true),
                 KEY("seconds", NUMBER, ), KEY("looks_every", NUMBER, )),
    .one_of = LIST("signal", "file")};
static const struct shape restart = {
    .keys = KEYS(KEY("files", FORM, .is_list = true, .is_needed = true),
                 KEY("whole", CHOICE, .is_needed = true,
                     .choices = LIST("always", "after_stop", "when_closed")),
                 KEY("ending", EXPRESSION, ))};
static const struct shape change = {
    .keys = KEYS(ITEMS("if", test), KEY("drop", TEXT, .is_list = true),
                 KEY("add", FORM, .is_list = true), KEY("read", FORM, ),
                 KEY("replace", EXPRESSION, .with = "with"), KEY("with", FORM, .with = "replace")),
    .one_of = LIST("add", "drop", "read", "replace")};
static const struct shape output = {.keys = KEYS(KEY("files", FORM, .is_list = true),
                                                 KEY("named_by", EXPRESSION, ),
                                                 KEY("frame", EXPRESSION, )),
                                    .one_of = LIST("files", "named_by"),
                                    .bare = "files"};
static const struct shape remade = {
    .keys = KEYS(KEY("file", FORM, .is_needed = true), KEY("same", TEXT, .is_needed = true))};
static const struct shape doubt = {
    .keys = KEYS(ITEMS("if", test), KEY("text", TEXT, .is_needed = true),
                 KEY("after", CHOICE, .is_needed = true, .choices = LIST("failure", "restart")))};
static const struct shape rewritten = {
    .keys = KEYS(KEY("file", FORM, .is_needed = true), KEY("older", FORM, .is_needed = true))};
static const struct shape whole = {
    .keys = KEYS(
        KEY("program", TEXT, .is_list = true, .is_needed = true), ITEMS("if", test),
        KEY("ignore_case", CHOICE, .choices = LIST("true", "false")), KEY("comment", EXPRESSION, ),
        KEY("values", VALUES, ), ITEMS("checks", check), KEY("stop", MAPPING, .shape = &stop),
        KEY("restart", MAPPING, .shape = &restart, .is_needed = true), ITEMS("start", change),
        ITEMS("go_on", change), ITEMS("finished", test), ITEMS("own_limit", test),
        ITEMS("outputs", output), ITEMS("follow", test), ITEMS("shrinks", test),
        KEY("locks", FORM, ), ITEMS("doubts", doubt), ITEMS("rewritten", rewritten),
        KEY("switches", TEXT, .is_list = true), KEY("remade", MAPPING, .shape = &remade),
        KEY("language", CHOICE, .choices = LIST("lammps")), KEY("results", FORM, .is_list = true),
        KEY("tolerance", NUMBER, ))};

struct reading {
    const char *path;
    yaml_document_t document;
    json_t *names; /* of the placeholders, each with the value "0" */
    FILE *nowhere;
    int depth, code;
    struct error *error;
};

/* Keeps the first complaint, and returns NULL. */
__attribute__((format(printf, 4, 5))) static json_t *
complain(struct reading *reading, const yaml_node_t *node, const char *key, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (reading->code == ONWARD_OK)
        reading->code = error_set(reading->error, ONWARD_ERR_INPUT, "%.300s:%zu: %.60s: %s",
                                  reading->path, node->start_mark.line + 1, key, text);
    return NULL;
}

static const char *text_of(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : NULL;
}

static yaml_node_t *node_at(struct reading *reading, int index)
{
    return yaml_document_get_node(&reading->document, index);
}

static const char *list_words(const char *const *list, char *text, size_t text_bytes)
{
    struct words words = words_start(text, text_bytes);
    for (const char *const *word = list; *word; word++)
        words_add(&words, "%s%s", word == list ? "" : word[1] ? ", " : " or ", *word);
    return text;
}

static json_t *take_signal(struct reading *reading, const yaml_node_t *node, const char *key)
{
    const char *text = text_of(node), *name = text + (strncasecmp(text, "SIG", 3) ? 0 : 3);
    for (int number = 1; number < 32; number++)
        if (number != SIGKILL && number != SIGSTOP && portable_signal_name(number) &&
            !strcasecmp(name, portable_signal_name(number)))
            return json_integer(number);
    return complain(reading, node, key, "%.40s: expected a signal such as TERM or USR1", text);
}

static json_t *take_scalar(struct reading *reading, const yaml_node_t *node, const struct key *key)
{
    char problem[200], *end;
    const char *text = text_of(node), *lacking;
    regex_t compiled;
    if (!text)
        return complain(reading, node, key->name, "expected %s",
                        key->kind == NUMBER ? "a number" : "a text, in quotes if it has { or [");
    if (!*text && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE)
        return complain(reading, node, key->name, "expected a value");
    if (key->kind == SIGNAL)
        return take_signal(reading, node, key->name);
    double number = strtod(text, &end);
    if (key->kind == NUMBER)
        return end > text && !*end && number >= 0 && isfinite(number)
                   ? json_real(number)
                   : complain(reading, node, key->name, "%.40s: expected a number from 0", text);
    if (key->kind == CHOICE && !is_one_of(text, key->choices))
        return complain(reading, node, key->name, "%.40s: expected %s", text,
                        list_words(key->choices, problem, sizeof problem));
    if (key->kind == FORM && (lacking = pattern_fill(reading->nowhere, text, reading->names,
                                                     &(struct pattern_match){.text = ""}, false)))
        return complain(reading, node, key->name,
                        "%.*s: expected a name that `values' has, or restart, step or folder",
                        (int)strcspn(lacking, "}") + 1, lacking);
    if (!strcmp(key->name, "in") && isupper((unsigned char)*text) &&
        (!strcasecmp(text, "line") ||
         (!strcasecmp(text, "input") && islower((unsigned char)text[1]))))
        return complain(reading, node, key->name, "%s: expected small letters, or ./%s for a file",
                        text, text);
    const char *step = strcmp(key->name, "files") ? NULL : strstr(text, "{step}");
    if (step && strpbrk(step, "/*?["))
        return complain(reading, node, key->name, "expected no / and no wildcard behind {step}");
    int code = key->kind == EXPRESSION ? pattern_compile(&compiled, text, false) : 0;
    if (code != 0 && regerror(code, &compiled, problem, sizeof problem) > 0)
        return complain(reading, node, key->name, "expected a regular expression: %s", problem);
    if (key->kind == EXPRESSION)
        regfree(&compiled);
    return json_string(text);
}

static json_t *take(struct reading *reading, const yaml_node_t *node, const struct key *key);

static const struct key *find_key(const struct shape *shape, const char *name)
{
    const struct key *key = shape->keys;
    while (key->name && (!name || strcmp(key->name, name) != 0))
        key++;
    return key->name ? key : NULL;
}

static void check_one_of(struct reading *reading, const yaml_node_t *node, const char *name,
                         const char *const *keys, const json_t *got)
{
    char text[200];
    const char *const *key = keys;
    while (key && *key && !json_object_get(got, *key))
        key++;
    if (key && !*key)
        complain(reading, node, name, "expected the key %s", list_words(keys, text, sizeof text));
}

static void check_presence(struct reading *reading, const yaml_node_t *node, const char *name,
                           const struct shape *shape, const json_t *got)
{
    for (const struct key *key = shape->keys; key->name; key++) {
        bool is_there = json_object_get(got, key->name) != NULL;
        if (key->is_needed && !is_there)
            complain(reading, node, name, "expected the key %s", key->name);
        if (is_there && key->with && !json_object_get(got, key->with))
            complain(reading, node, key->name, "expected the key %s beside it", key->with);
    }
    check_one_of(reading, node, name, shape->one_of, got);
    check_one_of(reading, node, name, shape->also, got);
}

static void refuse_key(struct reading *reading, const yaml_node_t *name, const struct shape *shape)
{
    const char *known[32] = {NULL};
    char text[300];
    for (size_t i = 0; shape->keys[i].name; i++)
        known[i] = shape->keys[i].name;
    complain(reading, name, text_of(name) ? text_of(name) : "a key", "unknown key: expected %s",
             list_words(known, text, sizeof text));
}

static json_t *take_mapping(struct reading *reading, const yaml_node_t *node, const struct key *own)
{
    static const struct key choices = ITEMS(NULL, value);
    const struct shape *shape = own->shape;
    if (text_of(node) && shape && shape->bare)
        return json_pack("{s:o}", shape->bare, take(reading, node, find_key(shape, shape->bare)));
    if (node->type != YAML_MAPPING_NODE)
        return complain(reading, node, own->name, "expected lines of the form KEY: VALUE");
    json_t *got = json_object();
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top; pair++) {
        const yaml_node_t *name = node_at(reading, pair->key);
        struct key named = choices;
        named.name = text_of(name);
        const struct key *key = shape ? find_key(shape, named.name) : named.name ? &named : NULL;
        if (!key && shape)
            refuse_key(reading, name, shape);
        else if (!key)
            complain(reading, name, own->name, "expected a name");
        else if (json_object_get(got, key->name))
            complain(reading, name, key->name, "expected this key only once");
        else
            json_object_set_new(got, key->name, take(reading, node_at(reading, pair->value), key));
    }
    if (shape)
        check_presence(reading, node, own->name, shape, got);
    return got;
}

static json_t *take_one(struct reading *reading, const yaml_node_t *node, const struct key *key)
{
    if (reading->depth > MOST_DEPTH) /* An alias may name its own parent. */
        return complain(reading, node, key->name, "expected at most %d levels", MOST_DEPTH);
    reading->depth++;
    json_t *got =
        key->kind < MAPPING ? take_scalar(reading, node, key) : take_mapping(reading, node, key);
    reading->depth--;
    return got;
}

static json_t *take(struct reading *reading, const yaml_node_t *node, const struct key *key)
{
    if (!key->is_list)
        return take_one(reading, node, key);
    if (node->type != YAML_SEQUENCE_NODE)
        return json_pack("[o]", take_one(reading, node, key));
    json_t *list = json_array();
    for (const yaml_node_item_t *item = node->data.sequence.items.start;
         item < node->data.sequence.items.top; item++)
        json_array_append_new(list, take_one(reading, node_at(reading, *item), key));
    if (json_array_size(list) == 0)
        complain(reading, node, key->name, "expected at least one item");
    return list;
}

/* `values` may stand behind the keys that use them. */
static void collect_names(struct reading *reading, const yaml_node_t *root)
{
    reading->names = json_pack("{s:s, s:s, s:s}", "restart", "0", "step", "0", "folder", "0");
    for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start;
         root->type == YAML_MAPPING_NODE && pair < root->data.mapping.pairs.top; pair++) {
        const char *key = text_of(node_at(reading, pair->key));
        const yaml_node_t *values = node_at(reading, pair->value);
        if (!key || strcmp(key, "values") != 0 || values->type != YAML_MAPPING_NODE)
            continue;
        for (const yaml_node_pair_t *one = values->data.mapping.pairs.start;
             one < values->data.mapping.pairs.top; one++)
            json_object_set_new(reading->names, text_of(node_at(reading, one->key)),
                                json_string("0"));
    }
}

static void check_rest(struct reading *reading, yaml_parser_t *parser)
{
    bool is_loaded = yaml_parser_load(parser, &reading->document);
    const yaml_node_t *root = is_loaded ? yaml_document_get_root_node(&reading->document) : NULL;
    if (root ? !text_of(root) || *text_of(root) : !is_loaded)
        complain(reading, root ? root : &(yaml_node_t){.start_mark = parser->problem_mark},
                 "the recipe", "expected one document of YAML in the file");
    if (is_loaded)
        yaml_document_delete(&reading->document);
}

static int parse(struct reading *reading, yaml_parser_t *parser, json_t **recipe)
{
    static const struct key root_key = KEY("the recipe", MAPPING, .shape = &whole);
    if (!yaml_parser_load(parser, &reading->document))
        return error_set(reading->error, ONWARD_ERR_INPUT, "%.300s:%zu: expected YAML: %s %s",
                         reading->path, parser->problem_mark.line + 1,
                         parser->problem ? parser->problem : "no memory",
                         parser->context ? parser->context : "in the file");
    const yaml_node_t *root = yaml_document_get_root_node(&reading->document);
    if (root) {
        collect_names(reading, root);
        *recipe = take(reading, root, &root_key);
    } else {
        complain(reading, &(yaml_node_t){.type = YAML_NO_NODE}, "the recipe", "expected keys");
    }
    yaml_document_delete(&reading->document);
    json_decref(reading->names);
    if (reading->code == ONWARD_OK)
        check_rest(reading, parser);
    return reading->code;
}

int recipe_file_read(const char *path, json_t **recipe, struct error *error)
{
    struct reading reading = {.path = path, .error = error, .nowhere = fopen("/dev/null", "we")};
    FILE *file = reading.nowhere ? fopen(path, "re") : NULL;
    yaml_parser_t parser;
    int code;
    *recipe = NULL;
    if (file && yaml_parser_initialize(&parser)) {
        yaml_parser_set_input_file(&parser, file);
        code = parse(&reading, &parser, recipe);
        yaml_parser_delete(&parser);
    } else {
        code = error_set_errno(error, ONWARD_ERR_INPUT, errno, "the recipe %.500s", path);
    }
    if (file)
        fclose(file);
    if (reading.nowhere)
        fclose(reading.nowhere);
    return code;
}
