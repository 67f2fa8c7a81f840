/* config_yaml.c - the keys of a config. train_config.c converts their values. */
#include "apps/train/base/config_yaml.h"

#define AT(member) offsetof(struct config_yaml, member)
#define TEXT(group, name)                                                                          \
    {                                                                                              \
        .key = #name, .kind = RECORD_TEXT, .offset = AT(group.name)                                \
    }
#define TEXTS(group, name)                                                                         \
    {                                                                                              \
        .key = #name, .kind = RECORD_TEXTS, .offset = AT(group.name),                              \
        .count_offset = AT(group.name##_count)                                                     \
    }
#define GROUP(name)                                                                                \
    {                                                                                              \
        .key = #name, .kind = RECORD_GROUP, .fields = name##_fields                                \
    }

static const struct record_field data_fields[] = {
    TEXT(data, file),   TEXT(data, train),     TEXT(data, test),    TEXT(data, features),
    TEXT(data, labels), TEXT(data, one_scale), TEXT(data, shuffle), {.key = NULL}};

static const struct record_field model_fields[] = {
    TEXTS(model, hidden), TEXT(model, seed),   TEXT(model, features), TEXT(model, width),
    TEXT(model, sigma),   TEXT(model, target), {.key = NULL}};

static const struct record_field optimizer_fields[] = {
    TEXT(train.optimizer, name),         TEXT(train.optimizer, learning_rate),
    TEXT(train.optimizer, momentum),     TEXT(train.optimizer, beta1),
    TEXT(train.optimizer, beta2),        TEXT(train.optimizer, epsilon),
    TEXT(train.optimizer, weight_decay), TEXT(train.optimizer, schedule),
    TEXT(train.optimizer, warmup_steps), TEXT(train.optimizer, decay_steps),
    TEXT(train.optimizer, decay_factor), {.key = NULL}};

static const struct record_field train_fields[] = {TEXT(train, batch),
                                                   TEXT(train, epochs),
                                                   TEXT(train, steps),
                                                   TEXT(train, subtasks),
                                                   TEXT(train, evaluate_every),
                                                   TEXT(train, keep_best),
                                                   TEXT(train, patience),
                                                   TEXTS(train, lambda),
                                                   TEXT(train, held_out),
                                                   GROUP(optimizer),
                                                   {.key = NULL}};

const struct record_field config_yaml_fields[] = {
    {.key = "trainer", .kind = RECORD_TEXT, .offset = AT(trainer)},
    GROUP(data),
    GROUP(model),
    GROUP(train),
    {.key = NULL}};
