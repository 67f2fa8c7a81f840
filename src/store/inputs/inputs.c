/* inputs.c - collects the inputs of a start. */
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_head.h"
#include "base/match.h"
#include "store/inputs/content.h"
#include "store/inputs/inputs_internal.h"

/* A start reads at most this much. The files beyond it are compared by samples. */
static const uint64_t most_summed_bytes = (uint64_t)2 << 30;

enum { MOST_MENTIONED = 1000 };

bool inputs_parse_rule(const char *text, enum inputs_rule *rule)
{
    static const char *const names[] = {
        [INPUTS_REFUSE] = "refuse", [INPUTS_AFRESH] = "afresh", [INPUTS_GO_ON] = "go-on"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(text, names[i]) == 0) {
            *rule = (enum inputs_rule)i;
            return true;
        }
    return false;
}

int inputs_default_rule(enum inputs_rule *rule, struct error *error)
{
    const char *text = getenv(INPUTS_RULE_VARIABLE);
    *rule = INPUTS_REFUSE;
    if (!text || !*text || inputs_parse_rule(text, rule))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT, "environment variable %s is '%.60s', expected %s",
                     INPUTS_RULE_VARIABLE, text, INPUTS_RULES);
}

json_t *inputs_string(const char *text)
{
    json_t *string = json_string(text);
    bool is_utf8 = string != NULL;
    json_decref(string);
    char *plain = malloc(4 * strlen(text) + 1), *end = plain;
    if (!plain)
        return NULL;
    for (const unsigned char *c = (const unsigned char *)text; *c; c++)
        if (*c < ' ' || *c == 127 || (*c > 127 && !is_utf8) || (*c == '\\' && c[1] == 'x'))
            end += sprintf(end, "\\x%02x", *c);
        else
            *end++ = (char)*c;
    *end = '\0';
    string = json_string(plain);
    free(plain);
    return string;
}

static void set(struct inputs *inputs, json_t *object, const char *key, json_t *value)
{
    inputs->has_failed |= json_object_set_new(object, key, value) != 0;
}

/* Returns the new entry, or NULL. text may be NULL. */
static json_t *add(struct inputs *inputs, const char *name, const char *text)
{
    if (!inputs)
        return NULL;
    json_t *key = inputs_string(name);
    set(inputs, inputs->entries, json_string_value(key), json_object());
    json_t *entry = key ? json_object_get(inputs->entries, json_string_value(key)) : NULL;
    json_decref(key);
    if (text)
        set(inputs, entry, "text", inputs_string(text));
    return entry;
}

struct inputs *inputs_create(const char *kind, const char *config)
{
    char here[PATH_MAX];
    struct inputs *inputs = calloc(1, sizeof *inputs);
    if (!inputs)
        return NULL;
    inputs->root = json_pack("{s:o, s:{}}", "directory",
                             inputs_string(getcwd(here, sizeof here) ? here : ""), "inputs");
    inputs->entries = json_object_get(inputs->root, "inputs");
    inputs->files = json_array();
    inputs->described = json_array();
    add(inputs, KIND_NAME, kind);
    if (config)
        add(inputs, CONFIG_NAME, config);
    return inputs;
}

void inputs_destroy(struct inputs *inputs)
{
    if (!inputs)
        return;
    json_decref(inputs->root);
    json_decref(inputs->files);
    json_decref(inputs->described);
    free(inputs);
}

void inputs_add_value(struct inputs *inputs, const char *name, const char *value)
{
    add(inputs, name, value);
}

void inputs_add_lines(struct inputs *inputs, const char *lines)
{
    char *copy = strdup(lines), *rest = NULL;
    if (!copy) {
        if (inputs)
            inputs->has_failed = true;
        return;
    }
    for (char *line = strtok_r(copy, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        char *value = strchr(line, '=');
        if (!value)
            continue;
        *value++ = '\0';
        add(inputs, line, value);
    }
    free(copy);
}

static json_t *add_word(struct inputs *inputs, const char *word)
{
    char name[32] = "program";
    if (!inputs)
        return NULL;
    if (inputs->word_count > 0)
        snprintf(name, sizeof name, "argument %u", inputs->word_count);
    inputs->word_count++;
    json_t *entry = add(inputs, name, word);
    set(inputs, entry, "word", json_true());
    return entry;
}

static void describe(struct inputs *inputs, json_t *entry, const char *role, const char *path)
{
    set(inputs, entry, "role", json_string(role));
    inputs->summed_bytes += content_describe(entry, path, most_summed_bytes - inputs->summed_bytes);
    json_t *file = json_pack("[o, o, O]", json_copy(entry), json_string_nocheck(path), entry);
    inputs->has_failed |= json_array_append_new(inputs->described, file) != 0;
}

void inputs_visit_files(const struct inputs *inputs, inputs_visitor *visit, void *context)
{
    for (size_t i = 0; inputs && i < json_array_size(inputs->described); i++) {
        const json_t *file = json_array_get(inputs->described, i), *entry = json_array_get(file, 0);
        if (json_object_get(entry, "text")) /* Standard input has none. */
            visit(context, entry_text(entry, "text"), json_string_value(json_array_get(file, 1)),
                  entry);
    }
}

static bool is_python_file(const char *path)
{
    return ends_with(path, ".py") || file_names_interpreter(path, "python");
}

/* Returns the name of an interpreter, or NULL. An update of the system must not stop a task, so the
 * interpreter's own file does not count. The script that it runs does. */
static const char *interpreter_of(const char *word)
{
    static const char *const others[] = {"sh", "bash", "dash", "env", NULL};
    const char *slash = strrchr(word, '/'), *name = slash ? slash + 1 : word;
    if (begins_with(name, "python") && name[6 + strspn(name + 6, "0123456789.")] == '\0')
        return "python";
    return is_one_of(name, others) ? name : NULL;
}

void inputs_add_program(struct inputs *inputs, const char *word, const char *path)
{
    const char *interpreter = interpreter_of(word);
    json_t *entry = add_word(inputs, word);
    if (entry && interpreter)
        set(inputs, entry, "interpreter", json_string(interpreter));
    else if (entry)
        describe(inputs, entry, is_python_file(path) ? "script" : "program", path);
}

static bool is_of_the_system(const char *path)
{
    static const char *const folders[] = {"/dev/std", "/dev/fd/", "/proc/", "/sys/", NULL};
    return begins_with_any(path, folders);
}

static void watch(struct inputs *inputs, json_t *entry, const char *path)
{
    json_t *file = json_pack("[O, o, i]", entry, json_string_nocheck(path), 0);
    inputs->has_failed |= json_array_append_new(inputs->files, file) != 0;
}

static void add_mentioned_file(struct inputs *inputs, const char *path)
{
    char key[PATH_MAX + 8];
    struct stat status;
    snprintf(key, sizeof key, "file %s", path);
    if (json_object_get(inputs->entries, key) || is_of_the_system(path) || interpreter_of(path) ||
        stat(path, &status) != 0 || !S_ISREG(status.st_mode))
        return;
    inputs->mentioned_count++;
    json_t *entry = add(inputs, key, path);
    if (!entry)
        return;
    describe(inputs, entry, "script", path);
    watch(inputs, entry, path);
}

/* A word behind > names an output. */
void inputs_add_mentioned(struct inputs *inputs, const char *text)
{
    static const char between[] = " \t\n;&|()<>'\"`=,";
    char word[PATH_MAX];
    while (inputs && *text && inputs->mentioned_count < MOST_MENTIONED) {
        size_t gap = strspn(text, between), length = strcspn(text + gap, between);
        snprintf(word, sizeof word, "%.*s", (int)length, text + gap);
        if (!memchr(text, '>', gap))
            add_mentioned_file(inputs, word);
        text += gap + length;
    }
}

void inputs_add_argument(struct inputs *inputs, const char *word)
{
    const char *equals = strchr(word, '=');
    const char *path = equals && access(word, F_OK) != 0 ? equals + 1 : word;
    json_t *entry = add_word(inputs, word);
    if (strpbrk(word, " \n,") && access(path, F_OK) != 0)
        inputs_add_mentioned(inputs, word);
    if (!entry || !*path || is_of_the_system(path))
        return;
    if (path != word) /* This fails for bytes that are not UTF-8, which no option has. */
        json_object_set_new(entry, "option", json_stringn(word, (size_t)(path - word)));
    describe(inputs, entry, "data", path);
    if (content_is_known(entry) && !json_object_get(entry, "files") && is_python_file(path))
        set(inputs, entry, "role", json_string("script"));
    else
        watch(inputs, entry, path);
}

void inputs_trust_words(struct inputs *inputs)
{
    if (inputs)
        inputs->trusts_words = true;
}

void inputs_know_first_versions(struct inputs *inputs, struct inputs_first_versions first)
{
    if (inputs)
        inputs->first = first;
}

void inputs_add_text(struct inputs *inputs, const char *word)
{
    add_word(inputs, word);
}

void inputs_add_module(struct inputs *inputs, const char *name, const char *path)
{
    char key[PATH_MAX];
    snprintf(key, sizeof key, "module %s", name);
    json_t *entry = add(inputs, key, name);
    if (entry)
        describe(inputs, entry, "script", path);
}

/* A batch system may feed the job's script to the shell. The shell has then read a part of it. */
void inputs_add_standard_input(struct inputs *inputs)
{
    if (inputs)
        inputs->has_standard_input = true;
    json_t *entry = lseek(0, 0, SEEK_CUR) == 0 ? add(inputs, "standard input", NULL) : NULL;
    if (entry)
        describe(inputs, entry, "data", "/dev/stdin");
}
