/* train_config.c - reads the keys of config_keys.c, and makes the checks that join several keys.
 *
 * The text is read whole, parsed into strings (config_yaml.c), converted strictly here, and copied
 * to the caller when all of it is right. */
#include "apps/train/base/train_config.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "apps/train/base/config_keys.h"
#include "apps/train/base/config_yaml.h"

/* Each of these keys is valid only with one value of another key. */
static const struct {
    const char *path, *beside;
    size_t from, beside_at; /* offsets in struct config_yaml and of the int in struct config */
    int choice;
} companions[] = {
#define BESIDE(member, other, choice)                                                              \
    {                                                                                              \
        "train.optimizer." #member, "train.optimizer." #other,                                     \
            offsetof(struct config_yaml, train.optimizer.member),                                  \
            offsetof(struct config, optimizer.other), choice                                       \
    }
    BESIDE(momentum, name, OPTIMIZER_SGD),        BESIDE(beta1, name, OPTIMIZER_ADAM),
    BESIDE(beta2, name, OPTIMIZER_ADAM),          BESIDE(epsilon, name, OPTIMIZER_ADAM),
    BESIDE(decay_steps, schedule, SCHEDULE_STEP), BESIDE(decay_factor, schedule, SCHEDULE_STEP),
#undef BESIDE
};

/* "FILE:LINE: KEY", or "FILE: KEY" for a key that does not stand in it. */
static const char *place(const struct record_source *source, const char *path, char *out,
                         size_t bytes)
{
    unsigned line = record_line(source->text, source->size, path);
    if (line)
        snprintf(out, bytes, "%s:%u: %s", source->name, line, path);
    else
        snprintf(out, bytes, "%s: %s", source->name, path);
    return out;
}

static int refuse(const struct record_source *source, const char *path, struct error *error,
                  const char *problem, const char *value)
{
    char where[256];
    return error_set(error, ONWARD_ERR_INPUT, "%s: %s%.80s%s", place(source, path, where, 256),
                     problem, value ? value : "", value ? "\"" : "");
}

static bool to_number(const char *text, double *number)
{
    char *end;
    errno = 0;
    *number = strtod(text, &end);
    return end != text && *end == '\0' && errno == 0 && isfinite(*number);
}

/* Accepts 100_000, 1e5 and 100000.0 too. A double holds the range of every key exactly. */
static bool to_whole(const char *text, int64_t *whole)
{
    char digits[64];
    size_t length = 0;
    double number;
    for (; *text && length + 1 < sizeof digits; text++)
        if (*text != '_' || length == 0)
            digits[length++] = *text;
    digits[length] = '\0';
    if (*text || !to_number(digits, &number) || number != floor(number) || fabs(number) > 9e15)
        return false;
    *whole = (int64_t)number;
    return !strstr(digits, ".000"); /* 10.000 may mean ten thousand */
}

/* YAML also allows spellings such as True and TRUE. */
static const char *plain_word(const char *text)
{
    static const char *const words[][3] = {
        {"true", "True", "TRUE"}, {"false", "False", "FALSE"}, {"null", "Null", "NULL"}};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        for (size_t k = 0; k < 3; k++)
            if (strcmp(text, words[i][k]) == 0)
                return words[i][0];
    return strcmp(text, "~") == 0 ? "null" : text;
}

static bool to_bool(const char *text, bool *value)
{
    *value = strcmp(plain_word(text), "true") == 0;
    return *value || strcmp(plain_word(text), "false") == 0;
}

static bool to_choice(const char *text, const char *const *choices, int *choice)
{
    for (*choice = 0; choices[*choice]; (*choice)++)
        if (strcasecmp(plain_word(text), choices[*choice]) == 0)
            return true;
    return false;
}

static bool to_text(const char *text, char *out, size_t bytes)
{
    int wrote = snprintf(out, bytes, "%s", text);
    return wrote > 0 && (size_t)wrote < bytes;
}

/* Expands ~/ as a shell does. */
static bool to_path(const char *text, char *path)
{
    const char *home = getenv("HOME");
    if (!home || strncmp(text, "~/", 2) != 0)
        return to_text(text, path, PATH_MAX);
    return snprintf(path, PATH_MAX, "%s%s", home, text + 1) < PATH_MAX;
}

/* Parses text into `to`. Returns false for a wrong kind or range. Defaults skip the range check, so
 * that a value such as 0 can mean "not given". */
static bool convert(const struct key *key, const char *text, bool given, void *to)
{
    double *number = to;
    int64_t *whole = to;
    switch (key->kind) {
    case KIND_FILE:
        return to_path(text, to);
    case KIND_NAME:
        return to_text(text, to, CONFIG_NAME_BYTES);
    case KIND_WHOLE:
        return to_whole(text, whole) &&
               (!given || ((double)*whole >= key->least && (double)*whole <= key->most));
    case KIND_NUMBER:
        return to_number(text, number) &&
               (!given || (*number >= key->least && *number <= key->most));
    case KIND_BOOL:
        return to_bool(text, to);
    case KIND_CHOICE:
        return to_choice(text, key->choices, to);
    }
    return false;
}

/* Describes a key's valid values for an error message. */
static const char *expected(const struct key *key, char *out, size_t bytes)
{
    switch (key->kind) {
    case KIND_WHOLE:
        snprintf(out, bytes, "a whole number from %.0f to %.0f", key->least, key->most);
        break;
    case KIND_NUMBER:
        snprintf(out, bytes, "a number from %.9g to %.9g", key->least, key->most);
        break;
    case KIND_BOOL:
        snprintf(out, bytes, "true or false");
        break;
    case KIND_CHOICE:
        out[0] = '\0';
        for (int i = 0; key->choices[i]; i++) {
            size_t used = strlen(out);
            snprintf(out + used, bytes - used, "%s%s", used ? " or " : "", key->choices[i]);
        }
        break;
    case KIND_FILE:
        snprintf(out, bytes, "the path of a data file made by onward import");
        break;
    case KIND_NAME:
        snprintf(out, bytes, "a name of 1 to %d bytes", CONFIG_NAME_BYTES - 1);
        break;
    }
    return out;
}

static int other_trainer(const struct record_source *source, const char *path, int trainer,
                         struct error *error)
{
    char where[256];
    return error_set(error, ONWARD_ERR_INPUT, "%s: is for trainer: %s, and that is %s",
                     place(source, path, where, sizeof where), config_trainers[trainer],
                     config_trainers[!trainer]);
}

static int convert_key(const struct record_source *source, const struct key *key,
                       const struct config_yaml *yaml, struct config *config, struct error *error)
{
    char where[256], wanted[128];
    const char *given = *(char *const *)((const char *)yaml + key->from);
    const char *text = given ? given : key->otherwise;
    expected(key, wanted, sizeof wanted);
    if (key->trainer != ANY_TRAINER && key->trainer != config->trainer)
        return given ? other_trainer(source, key->path, key->trainer, error) : ONWARD_OK;
    if (!text)
        return error_set(error, ONWARD_ERR_INPUT, "%s: %s: is missing, expected %s", source->name,
                         key->path, wanted);
    if (convert(key, text, given != NULL, (char *)config + key->to))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT, "%s: \"%.80s\", expected %s",
                     place(source, key->path, where, sizeof where), text, wanted);
}

static int convert_hidden(const struct record_source *source, const struct config_yaml *yaml,
                          struct config *config, struct error *error)
{
    char where[256];
    const char *path = "model.hidden";
    config->hidden_count = yaml->model.hidden_count;
    if (yaml->model.hidden && config->trainer != TRAINER_MLP)
        return other_trainer(source, path, TRAINER_MLP, error);
    if (config->hidden_count >= NETWORK_MAX_LAYERS)
        return error_set(error, ONWARD_ERR_INPUT, "%s: %u layers, expected at most %d",
                         place(source, path, where, sizeof where), config->hidden_count,
                         NETWORK_MAX_LAYERS - 1);
    for (uint32_t i = 0; i < config->hidden_count; i++) {
        const char *text = yaml->model.hidden[i];
        int64_t width;
        if (!to_whole(text, &width) || width < 1 || width > CONFIG_MAX_WIDTH)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: \"%.80s\", expected whole numbers from 1 to %d",
                             place(source, path, where, sizeof where), text, CONFIG_MAX_WIDTH);
        config->hidden[i] = (uint32_t)width;
    }
    return ONWARD_OK;
}

static int convert_lambdas(const struct record_source *source, const struct config_yaml *yaml,
                           struct config *config, struct error *error)
{
    char where[256];
    const char *path = "train.lambda";
    uint32_t count = yaml->train.lambda_count;
    config->lambda_count = count;
    if (config->trainer != TRAINER_RIDGE)
        return yaml->train.lambda ? other_trainer(source, path, TRAINER_RIDGE, error) : ONWARD_OK;
    if (count < 1)
        return refuse(source, path, error, "is missing or empty, expected a list of numbers", NULL);
    if (count > CONFIG_MAX_LAMBDAS)
        return error_set(error, ONWARD_ERR_INPUT, "%s: %u numbers, expected a list of 1 to %d",
                         place(source, path, where, sizeof where), count, CONFIG_MAX_LAMBDAS);
    for (uint32_t i = 0; i < count; i++)
        if (!to_number(yaml->train.lambda[i], &config->lambdas[i]) || config->lambdas[i] < 0 ||
            config->lambdas[i] > 1e15)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: \"%.80s\", expected numbers from 0 to 1e+15",
                             place(source, path, where, sizeof where), yaml->train.lambda[i]);
    return ONWARD_OK;
}

static int check_companions(const struct record_source *source, const struct config_yaml *yaml,
                            const struct config *config, struct error *error)
{
    char where[256];
    for (size_t i = 0; i < sizeof companions / sizeof companions[0]; i++) {
        bool given = *(char *const *)((const char *)yaml + companions[i].from) != NULL;
        int choice = *(const int *)((const char *)config + companions[i].beside_at);
        const char *const *words =
            strstr(companions[i].beside, "name") ? config_optimizers : config_schedules;
        if (given && choice != companions[i].choice)
            return error_set(error, ONWARD_ERR_INPUT, "%s: is for %s: %s, and that is %s",
                             place(source, companions[i].path, where, sizeof where),
                             companions[i].beside, words[companions[i].choice], words[choice]);
    }
    return ONWARD_OK;
}

static int check_mlp(const struct record_source *source, const struct config_yaml *yaml,
                     const struct config *config, struct error *error)
{
    if (config->epochs > 0 && config->steps > 0)
        return refuse(source, "train.steps", error,
                      "given beside train.epochs, expected one of the two", NULL);
    if (config->epochs == 0 && config->steps == 0)
        return refuse(source, "train.epochs", error,
                      "is missing, and so is train.steps, expected one of the two", NULL);
    const char *evaluates = config->keep_best      ? "train.keep_best"
                            : config->patience > 0 ? "train.patience"
                            : config->held_out > 0 ? "train.held_out"
                                                   : NULL;
    if (evaluates && config->evaluate_every == 0)
        return refuse(source, evaluates, error, "expected train.evaluate_every above 0 beside it",
                      NULL);
    return check_companions(source, yaml, config, error);
}

static int check_ridge(const struct record_source *source, const struct config_yaml *yaml,
                       const struct config *config, struct error *error)
{
    bool fourier = config->features == FEATURES_FOURIER;
    if (fourier && config->width == 0)
        return refuse(source, "model.width", error,
                      "is missing, expected the number of random Fourier features", NULL);
    if (fourier && config->sigma == 0)
        return refuse(source, "model.sigma", error,
                      "is missing, expected the width of the kernel, above 0", NULL);
    if (!fourier && (yaml->model.width || yaml->model.sigma))
        return refuse(source, yaml->model.width ? "model.width" : "model.sigma", error,
                      "is for model.features: fourier, and that is raw", NULL);
    if (config->lambda_count > 1 && config->held_out == 0)
        return refuse(source, "train.held_out", error,
                      "0, expected a part above 0 to choose from several train.lambda by", NULL);
    return ONWARD_OK;
}

static int check_together(const struct record_source *source, const struct config_yaml *yaml,
                          const struct config *config, struct error *error)
{
    char where[256];
    int code = config->trainer == TRAINER_MLP ? check_mlp(source, yaml, config, error)
                                              : check_ridge(source, yaml, config, error);
    if (code != ONWARD_OK)
        return code;
    if (config->subtasks > config->batch)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: %lld, expected at most the batch of %lld samples",
                         place(source, "train.subtasks", where, sizeof where),
                         (long long)config->subtasks, (long long)config->batch);
    if (strcmp(config->data.train_split, config->data.test_split) == 0)
        return refuse(source, "data.test", error, "the same split as data.train: \"",
                      config->data.test_split);
    return ONWARD_OK;
}

/* A key with the value null counts as absent. */
static void forget_nulls(struct config_yaml *yaml)
{
    for (size_t i = 0; i < config_key_count; i++) {
        char **value = (char **)((char *)yaml + config_keys[i].from);
        if (*value && strcmp(plain_word(*value), "null") == 0) {
            free(*value);
            *value = NULL;
        }
    }
}

static int convert_all(const struct record_source *source, const struct config_yaml *yaml,
                       struct config *config, struct error *error)
{
    for (size_t i = 0; i < config_key_count; i++)
        if (convert_key(source, &config_keys[i], yaml, config, error) != ONWARD_OK)
            return ONWARD_ERR_INPUT;
    if (config->held_out < 0) /* not given */
        config->held_out = config->trainer == TRAINER_RIDGE ? 0.1 : 0;
    int code = convert_hidden(source, yaml, config, error);
    if (code == ONWARD_OK)
        code = convert_lambdas(source, yaml, config, error);
    return code == ONWARD_OK ? check_together(source, yaml, config, error) : code;
}

int config_parse(const char *text, size_t size, const char *name, struct config *config,
                 struct error *error)
{
    struct record_source source = {name, text, size};
    struct config_yaml yaml = {.trainer = NULL};
    struct config *made = calloc(1, sizeof *made);
    if (!made)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", name);
    int code = record_read(&source, config_yaml_fields, &yaml, error);
    if (code == ONWARD_OK) {
        forget_nulls(&yaml);
        code = convert_all(&source, &yaml, made, error);
    }
    record_clear(config_yaml_fields, &yaml);
    if (code == ONWARD_OK &&
        (!to_text(name, made->path, sizeof made->path) || size > CONFIG_MAX_BYTES))
        code = error_set(error, ONWARD_ERR_INPUT, "%.80s: name or text is too long", name);
    if (code == ONWARD_OK) {
        memcpy(made->text, text, size);
        *config = *made;
    }
    free(made);
    return code;
}

int config_load(const char *path, struct config *config, struct error *error)
{
    char *text = malloc(CONFIG_MAX_BYTES + 1);
    if (!text)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    FILE *file = fopen(path, "re");
    int code = ONWARD_OK;
    size_t size = 0;
    if (file)
        size = fread(text, 1, CONFIG_MAX_BYTES + 1, file);
    if (!file || ferror(file))
        code = error_set_errno(error, ONWARD_ERR_INPUT, errno, "%s: cannot read the config", path);
    else if (size > CONFIG_MAX_BYTES)
        code = error_set(error, ONWARD_ERR_INPUT, "%s: larger than %d bytes, expected a config",
                         path, CONFIG_MAX_BYTES);
    else
        code = config_parse(text, size, path, config, error);
    if (file)
        fclose(file);
    free(text);
    return code;
}
