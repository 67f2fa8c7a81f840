/* config_yaml.h - the config as text: every value a string. */
#ifndef TRAIN_CONFIG_YAML_H
#define TRAIN_CONFIG_YAML_H

#include <stdint.h>

#include "store/io/record.h"

/* NULL where a key is absent. */
struct config_yaml {
    char *trainer;
    struct {
        char *file, *train, *test, *features, *labels, *one_scale, *shuffle;
    } data;
    struct {
        char **hidden;
        uint32_t hidden_count;
        char *seed, *features, *width, *sigma, *target;
    } model;
    struct {
        char *batch, *epochs, *steps, *subtasks, *evaluate_every, *keep_best, *patience;
        char **lambda;
        uint32_t lambda_count;
        char *held_out;
        struct {
            char *name, *learning_rate, *momentum, *beta1, *beta2, *epsilon, *weight_decay;
            char *schedule, *warmup_steps, *decay_steps, *decay_factor;
        } optimizer;
    } train;
};

extern const struct record_field config_yaml_fields[];

#endif
