/* path_traits.c - see path_traits.h. doc/users/reference/guesses.md lists these names for users. */
#include "base/path_traits.h"

#include <fnmatch.h>
#include <string.h>

enum form { FIRST_FOLDER, FOLDER, FOLDER_BEGINNING, NAME, NAME_IN_ANY_CASE, WHOLE_IN_ANY_CASE };

/* The patterns of the first three forms are lists of plain texts, which are quick to try. */
static const struct {
    enum path_trait trait;
    enum form form;
    const char *pattern;
} rules[] = {
    {PATH_OF_KERNEL, FIRST_FOLDER, "/dev|/proc|/sys"},
    {PATH_SYSTEM_LIBRARY, FIRST_FOLDER, "/lib|/lib64|/usr/lib|/usr/lib64"},
    {PATH_INSTALLED, FOLDER, "/site-packages|/dist-packages"},
    {PATH_OF_RUNTIME, FIRST_FOLDER, "/run|/var/run"},
    {PATH_OF_RUNTIME, FOLDER_BEGINNING,
     "/lib/python3|/lib64/python3|/python/onward/|/share/onward/site/"},
    {PATH_BYTECODE, FOLDER, "/__pycache__"},
    {PATH_IN_REPOSITORY, FOLDER, "/.git"},
    {PATH_OF_ONWARD, FOLDER, "/onward-runs"},
    {PATH_OF_LIBRARY, FOLDER, "/wandb|/mlruns"},
    {PATH_OF_LIBRARY, FOLDER_BEGINNING, "/torchinductor_|/models--|/datasets--"},
    {PATH_OF_LIBRARY, NAME, "@(*.lock|*-journal|*-wal|*-shm|.nfs*)"},
    {PATH_CREDENTIALS, NAME, "@(.env?(.*)|.netrc|.pgpass|.git-credentials)"},
    {PATH_PYTHON, NAME, "*.py?(c)"},
    {PATH_SHELL_SCRIPT, NAME, "*.?(ba)sh"},
    {PATH_LIBRARY_TEMPORARY, NAME,
     "@(ompi.|prte|pmix|spmix|openmpi-sessions-|sm_segment|open_mpi_shmem|hwloc|nccl|ucx|"
     "torchelastic|pymp-|torch-shm-|triton|cuda-|.)*"},
    {PATH_DATABASE, NAME_IN_ANY_CASE, "*.@(db|sqlite?(3))"},
    {PATH_COMPRESSED, NAME, "*.@(gz|bz2|xz|zst|zip)"},
    {PATH_HDF5, NAME, "*.@(h5|hdf5|nc)"},
    {PATH_CACHE, NAME_IN_ANY_CASE,
     "@(*@(cache|token|vocab|prepar|preproc|process|download|extract|feature|embedding|dataset)*|"
     "data|data[._-]*|*[._-]data|*[._-]data.*|*@(done|ready|complete|success)|"
     "*.@(bin|idx|npy|npz|arrow|parquet|pkl|pickle|so))"},
    {PATH_CHECKPOINT, NAME_IN_ANY_CASE,
     "@(*@(ckpt|checkpoint|snapshot|state|model)*|best*|la?(te)st*)"},
    {PATH_OUTPUT, WHOLE_IN_ANY_CASE,
     "@(*@(out|run|exp|log|result|checkpoint|ckpt|save|version|trial|work)*|?(*/)[0-9]*|"
     "*[_-]+([0-9]))"},
};

static bool has_folder(const char *path, const char *list, enum form form)
{
    for (size_t length; (length = strcspn(list, "|")) > 0; list += length + (list[length] == '|'))
        for (const char *at = strchr(path, '/'); at && (form != FIRST_FOLDER || at == path);
             at = strchr(at + 1, '/'))
            if (!strncmp(at, list, length) &&
                (form == FOLDER_BEGINNING || !at[length] || at[length] == '/'))
                return true;
    return false;
}

static bool has_date(const char *name)
{
    int digits = 0;
    for (; *name; name++)
        digits += *name >= '0' && *name <= '9';
    return digits == (int)strlen("20270131");
}

bool path_is(const char *path, unsigned traits)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        enum form form = rules[i].form;
        if ((rules[i].trait & traits) &&
            (form < NAME ? has_folder(path, rules[i].pattern, form)
                         : fnmatch(rules[i].pattern, form == WHOLE_IN_ANY_CASE ? path : name,
                                   FNM_EXTMATCH | (form > NAME ? FNM_CASEFOLD : 0)) == 0))
            return true;
    }
    return (traits & PATH_OF_DAY) && has_date(name);
}
