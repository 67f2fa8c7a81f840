/* line_files.c - see line_files.h. */
#include "launch/outputs/line_files.h"

#include <dlfcn.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/say.h"
#include "launch/programs/find.h"
#include "store/io/file.h"

const char *line_files_path(char path[PATH_MAX], const char *run, const char *name)
{
    if (snprintf(path, PATH_MAX, "%s/" JOB_FILES_FOLDER "/%s", run, name) >= PATH_MAX)
        *path = '\0';
    return path;
}

int line_files_make_folder(const char *run, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, "files", error);
    if (code != ONWARD_OK)
        return code;
    (void)mkdir(path, 0700); /* It will hold the user's files. The next call reports a failure. */
    return file_make_directories(line_files_path(path, run, JOB_FILES_COPIES), error);
}

static void warn(void *context, const char *text)
{
    (void)context;
    say("warning: %s", text);
}

/* A linked library would put its wrappers in front of the launcher's C library. */
int line_files_call(struct line_call call, struct error *error)
{
    static __typeof__(&onward_files_line) function;
    char path[PATH_MAX];
    if (call.action == LINE_FAILED || call.action == LINE_PRUNE)
        snprintf(path, sizeof path, "%s/files", call.run_directory);
    else
        line_files_path(path, call.run_directory, "");
    if (access(path, F_OK) != 0)
        return ONWARD_OK;
    int code =
        function ? ONWARD_OK : find_library("libonward-files.so.0", path, sizeof path, error);
    if (code != ONWARD_OK)
        return error->code = ONWARD_ERR_NOT_FOUND;
    void *library = function ? NULL : dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (library)
        *(void **)&function = dlsym(library, "onward_files_line");
    call.tell = call.tell ? call.tell : warn;
    return function ? function(&call, error)
                    : error_set(error, ONWARD_ERR_NOT_FOUND, "%.600s", dlerror());
}

void line_files_try(struct line_call call)
{
    struct error error;
    if (line_files_call(call, &error) != ONWARD_OK)
        say("warning: the outputs that onward keeps in %.300s: %s", call.run_directory, error.text);
}
