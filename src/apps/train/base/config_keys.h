/* config_keys.h - the keys of the config: one table with kind, range, default and place of each. */
#ifndef TRAIN_CONFIG_KEYS_H
#define TRAIN_CONFIG_KEYS_H

#include <stddef.h>

enum kind { KIND_FILE, KIND_NAME, KIND_WHOLE, KIND_NUMBER, KIND_BOOL, KIND_CHOICE };

struct key {
    const char *path;
    size_t from, to; /* offsets in struct config_yaml and struct config */
    enum kind kind;
    double least, most;         /* of KIND_WHOLE and KIND_NUMBER */
    const char *otherwise;      /* text of the default; NULL: the key is required */
    const char *const *choices; /* of KIND_CHOICE */
    int trainer;                /* the trainer that has this key, or ANY_TRAINER */
};
enum { ANY_TRAINER = -1 };

extern const struct key config_keys[];
extern const size_t config_key_count;
/* The words of some choices, in the order of the enum's values. Each list ends with NULL. */
extern const char *const config_trainers[], *const config_optimizers[], *const config_schedules[];

#endif
