/* step_environment.c - see step_environment.h. */
#include "launch/job_step/step_environment.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "host/keeper/channel.h"

#define KEPT_VARIABLE "ONWARD_USERS_VARIABLES"

/* A key stays where it is, because onward's variables travel to all hosts. */
static bool may_be_changed(const char *pair)
{
    static const char *const changed[] = {
        "SLURM",           "SRUN_",          "PMI",           "OMPI_",       "PRTE_",
        "ONWARD_",         "CUDA_VISIBLE_",  "ROCR_VISIBLE_", "GPU_DEVICE_", "ZE_AFFINITY_",
        "UCX_MEM_EVENTS=", "HWLOC_PLUGINS_", "IPATH_NO_BACK", "SLINGSHOT_",  NULL};
    size_t name_bytes = strcspn(pair, "="), ending_bytes = strlen("_OF_ONWARD");
    bool is_own =
        name_bytes > ending_bytes && begins_with(pair + name_bytes - ending_bytes, "_OF_ONWARD");
    return (is_own || begins_with_any(pair, changed)) && !begins_with(pair, "SLURM_JWT=");
}

int step_environment_keep(struct error *error)
{
    struct texts kept = {.at = NULL};
    unsetenv(KEPT_VARIABLE);
    for (char **each = environ; *each; each++)
        if (may_be_changed(*each))
            texts_add(&kept, "%s", *each);
    json_t *array = texts_encode(&kept);
    char *text = kept.lacks_memory ? NULL : json_dumps(array, JSON_COMPACT | JSON_ENSURE_ASCII);
    bool is_kept = text && setenv(KEPT_VARIABLE, text, 1) == 0;
    free(text);
    json_decref(array);
    texts_clear(&kept);
    return is_kept ? ONWARD_OK
                   : error_set(error, ONWARD_ERR_MEMORY, "no memory for the ranks' environment");
}

struct texts step_environment_get(void)
{
    const char *text = getenv(KEPT_VARIABLE);
    json_t *array = text ? json_loads(text, 0, NULL) : NULL;
    struct texts environment = texts_decode(array);
    json_decref(array);
    for (char **each = environ; *each; each++)
        if (!may_be_changed(*each))
            texts_add(&environment, "%s", *each);
    return environment;
}
