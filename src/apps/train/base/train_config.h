/* train_config.h - the YAML config of `onward-train`.
 *
 * One table in config_keys.c gives each key's kind, range and default. A bad config gives
 * ONWARD_ERR_INPUT, with a message that names the file, the line if known, the key and the expected
 * value. */
#ifndef TRAIN_TRAIN_CONFIG_H
#define TRAIN_TRAIN_CONFIG_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "apps/train/base/network.h"
#include "apps/train/base/optimizer.h"
#include "base/error.h"
#include "base/words.h"

enum {
    CONFIG_NAME_BYTES = 64,
    CONFIG_MAX_BYTES = 1 << 16,
    CONFIG_MAX_WIDTH = 1 << 20,
    CONFIG_MAX_EVALUATIONS = 1 << 20,
    CONFIG_MAX_LAMBDAS = 64
};

/* These enums must keep the order of the word lists in config_keys.c. */
enum config_trainer { TRAINER_MLP, TRAINER_RIDGE };
/* This setting says whether features are brought to one scale. AUTO does so only for mlp, and only
 * if the data file says how. */
enum config_one_scale { ONE_SCALE_AUTO, ONE_SCALE_TRUE, ONE_SCALE_FALSE };
enum config_features { FEATURES_RAW, FEATURES_FOURIER };
enum config_target { TARGET_CLASS, TARGET_VALUE };
enum config_shuffle { SHUFFLE_ROWS, SHUFFLE_BLOCKS };

struct config_data {
    char file[PATH_MAX];
    char train_split[CONFIG_NAME_BYTES], test_split[CONFIG_NAME_BYTES];
    char features_name[CONFIG_NAME_BYTES], labels_name[CONFIG_NAME_BYTES]; /* datasets of a split */
    int one_scale; /* enum config_one_scale */
    int shuffle;   /* enum config_shuffle */
};

struct config {
    char path[PATH_MAX];             /* of the config itself */
    char text[CONFIG_MAX_BYTES + 1]; /* as it was read */
    int trainer;                     /* enum config_trainer */
    struct config_data data;
    uint32_t thread_count; /* from the environment, since it belongs to the machine; 0 means 1 */
    uint32_t hidden[NETWORK_MAX_LAYERS - 1];
    uint32_t hidden_count;
    int64_t seed;
    int64_t batch, subtasks; /* samples and subtasks of a step */
    int64_t epochs, steps;   /* the file gives only one; config_set_steps fills in steps */
    int64_t evaluate_every;  /* steps; 0: at the end alone */
    int64_t patience;        /* evaluations without improvement before training ends; 0: no limit */
    bool keep_best;
    /* This fraction of the training rows is scored instead of learned from. mlp uses it for
     * evaluations, and ridge to choose lambda. */
    double held_out;
    uint64_t held_rows;         /* set by config_set_steps; ridge holds out the split's last rows */
    struct optimizer optimizer; /* step_count is filled in by config_set_steps */

    /* ridge */
    int features, target; /* enum config_features, config_target */
    int64_t width;        /* of random Fourier features */
    double sigma;
    double lambdas[CONFIG_MAX_LAMBDAS];
    uint32_t lambda_count;
};

int config_load(const char *path, struct config *config, struct error *error);

/* Parses a config from memory. `name` stands for the file in messages. */
int config_parse(const char *text, size_t size, const char *name, struct config *config,
                 struct error *error);

/* Adds a line KEY=VALUE for each key of the trainer, except those that say where the data is. */
void config_list_values(const struct config *config, struct words *lines);

/* Sets steps and held_rows from the number of training rows. For mlp, epochs are converted to
 * steps. ridge has one step per batch, one per lambda, and one for scoring. */
int config_set_steps(struct config *config, uint64_t rows, struct error *error);

/* Returns how many steps of ridge add a batch. Call config_set_steps first. */
int64_t config_batch_steps(const struct config *config);

/* Counts the evaluations in step_count steps, without the final one. Each step whose number is a
 * multiple of evaluate_every begins with an evaluation. */
uint64_t config_evaluation_count(const struct config *config, int64_t step_count);

#endif
