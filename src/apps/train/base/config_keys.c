/* config_keys.c - the table of keys, and the values of a config in one spelling. */
#include "apps/train/base/config_keys.h"

#include <stdlib.h>
#include <string.h>

#include "apps/train/base/config_yaml.h"
#include "apps/train/base/train_config.h"

/* Words of KIND_CHOICE in the order of the enum's values. */
const char *const config_trainers[] = {"mlp", "ridge", NULL};
const char *const config_optimizers[] = {"sgd", "adam", NULL};
static const char *const features[] = {"raw", "fourier", NULL};
static const char *const targets[] = {"class", "value", NULL};
static const char *const one_scales[] = {"auto", "true", "false", NULL};
static const char *const shuffles[] = {"rows", "blocks", NULL};
const char *const config_schedules[] = {"constant", "step", "cosine", NULL};

#define PLACE(from, to) offsetof(struct config_yaml, from), offsetof(struct config, to)
#define OPTIMIZER(member) PLACE(train.optimizer.member, optimizer.member)

const struct key config_keys[] = {
    {"trainer", PLACE(trainer, trainer), KIND_CHOICE, 0, 0, NULL, config_trainers, ANY_TRAINER},
    {"data.file", PLACE(data.file, data.file), KIND_FILE, 0, 0, NULL, NULL, ANY_TRAINER},
    {"data.train", PLACE(data.train, data.train_split), KIND_NAME, 0, 0, "train", NULL,
     ANY_TRAINER},
    {"data.test", PLACE(data.test, data.test_split), KIND_NAME, 0, 0, "test", NULL, ANY_TRAINER},
    {"data.features", PLACE(data.features, data.features_name), KIND_NAME, 0, 0, "x", NULL,
     ANY_TRAINER},
    {"data.labels", PLACE(data.labels, data.labels_name), KIND_NAME, 0, 0, "y", NULL, ANY_TRAINER},
    {"data.one_scale", PLACE(data.one_scale, data.one_scale), KIND_CHOICE, 0, 0, "auto", one_scales,
     ANY_TRAINER},
    {"data.shuffle", PLACE(data.shuffle, data.shuffle), KIND_CHOICE, 0, 0, "rows", shuffles,
     TRAINER_MLP},
    {"model.seed", PLACE(model.seed, seed), KIND_WHOLE, 0, 1e15, "1", NULL, ANY_TRAINER},
    {"train.batch", PLACE(train.batch, batch), KIND_WHOLE, 1, 1 << 24, NULL, NULL, ANY_TRAINER},
    {"train.epochs", PLACE(train.epochs, epochs), KIND_WHOLE, 1, 1e9, "0", NULL, TRAINER_MLP},
    {"train.steps", PLACE(train.steps, steps), KIND_WHOLE, 1, 1e11, "0", NULL, TRAINER_MLP},
    {"train.subtasks", PLACE(train.subtasks, subtasks), KIND_WHOLE, 1, 1 << 20, "16", NULL,
     ANY_TRAINER},
    {"train.evaluate_every", PLACE(train.evaluate_every, evaluate_every), KIND_WHOLE, 0, 1e15, "0",
     NULL, TRAINER_MLP},
    {"train.patience", PLACE(train.patience, patience), KIND_WHOLE, 0, 1e9, "0", NULL, TRAINER_MLP},
    {"train.keep_best", PLACE(train.keep_best, keep_best), KIND_BOOL, 0, 0, "false", NULL,
     TRAINER_MLP},
    {"train.optimizer.name", OPTIMIZER(name), KIND_CHOICE, 0, 0, "sgd", config_optimizers,
     TRAINER_MLP},
    {"train.optimizer.learning_rate", OPTIMIZER(learning_rate), KIND_NUMBER, 1e-12, 1e6, NULL, NULL,
     TRAINER_MLP},
    {"train.optimizer.momentum", OPTIMIZER(momentum), KIND_NUMBER, 0, 0.999999, "0.9", NULL,
     TRAINER_MLP},
    {"train.optimizer.beta1", OPTIMIZER(beta1), KIND_NUMBER, 0, 0.999999, "0.9", NULL, TRAINER_MLP},
    {"train.optimizer.beta2", OPTIMIZER(beta2), KIND_NUMBER, 0, 0.999999999, "0.999", NULL,
     TRAINER_MLP},
    {"train.optimizer.epsilon", OPTIMIZER(epsilon), KIND_NUMBER, 1e-30, 1, "1e-8", NULL,
     TRAINER_MLP},
    {"train.optimizer.weight_decay", OPTIMIZER(weight_decay), KIND_NUMBER, 0, 1e3, "0", NULL,
     TRAINER_MLP},
    {"train.optimizer.schedule", OPTIMIZER(schedule), KIND_CHOICE, 0, 0, "constant",
     config_schedules, TRAINER_MLP},
    {"train.optimizer.warmup_steps", OPTIMIZER(warmup_steps), KIND_WHOLE, 0, 1e15, "0", NULL,
     TRAINER_MLP},
    {"train.optimizer.decay_steps", OPTIMIZER(decay_steps), KIND_WHOLE, 1, 1e15, "1000", NULL,
     TRAINER_MLP},
    {"train.optimizer.decay_factor", OPTIMIZER(decay_factor), KIND_NUMBER, 1e-9, 1, "0.1", NULL,
     TRAINER_MLP},
    {"model.features", PLACE(model.features, features), KIND_CHOICE, 0, 0, "fourier", features,
     TRAINER_RIDGE},
    {"model.width", PLACE(model.width, width), KIND_WHOLE, 1, 1 << 17, "0", NULL, TRAINER_RIDGE},
    {"model.sigma", PLACE(model.sigma, sigma), KIND_NUMBER, 1e-12, 1e12, "0", NULL, TRAINER_RIDGE},
    {"model.target", PLACE(model.target, target), KIND_CHOICE, 0, 0, "class", targets,
     TRAINER_RIDGE},
    {"train.held_out", PLACE(train.held_out, held_out), KIND_NUMBER, 0, 0.9, "-1", NULL,
     ANY_TRAINER},
};
const size_t config_key_count = sizeof config_keys / sizeof *config_keys;

static void add_number(struct words *lines, double number)
{
    char text[32];
    snprintf(text, sizeof text, "%.15g", number);
    words_add(lines, "%.*g", strtod(text, NULL) == number ? 15 : 17, number);
}

static void add_value(struct words *lines, const struct key *key, const void *value)
{
    words_add(lines, "%s=", key->path);
    if (key->kind == KIND_WHOLE)
        words_add(lines, "%lld", (long long)*(const int64_t *)value);
    else if (key->kind == KIND_NUMBER)
        add_number(lines, *(const double *)value);
    else if (key->kind == KIND_BOOL)
        words_add(lines, "%s", *(const bool *)value ? "true" : "false");
    else
        words_add(lines, "%s", key->choices[*(const int *)value]);
    words_add(lines, "\n");
}

void config_list_values(const struct config *config, struct words *lines)
{
    for (size_t i = 0; i < config_key_count; i++) {
        const struct key *key = &config_keys[i];
        bool is_derived = strcmp(key->path, "train.steps") == 0 && config->epochs > 0;
        if (key->kind != KIND_FILE && key->kind != KIND_NAME && !is_derived &&
            (key->trainer == ANY_TRAINER || key->trainer == config->trainer))
            add_value(lines, key, (const char *)config + key->to);
    }
    words_add(lines, "%s=[", config->trainer == TRAINER_MLP ? "model.hidden" : "train.lambda");
    for (uint32_t i = 0; i < config->hidden_count; i++)
        words_add(lines, "%s%u", i > 0 ? ", " : "", config->hidden[i]);
    for (uint32_t i = 0; i < config->lambda_count; i++) {
        words_add(lines, "%s", i > 0 ? ", " : "");
        add_number(lines, config->lambdas[i]);
    }
    words_add(lines, "]\n");
}
