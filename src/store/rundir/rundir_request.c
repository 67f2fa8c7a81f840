/* rundir_request.c - an operator's requests, one small file each in requests/. Any host that sees
 * the directory can make a request. File names begin with the time, so they sort by age. A request
 * names its task, so another task ignores a misplaced file. */
#include <dirent.h>
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "store/rundir/rundir_internal.h"
#include "store/rundir/rundir_request.h"

#define SUFFIX ".json"

enum { MAX_COUNT = 1 << 20 }; /* the most workers that a request may ask for */

static const char *const request_names[] = {"end-time", "checkpoint", "stop",  "restart",  "scale",
                                            "drain",    "undrain",    "hosts", "handover", NULL};

static void name_request(struct run_request *request)
{
    char time[40];
    uint32_t random = 0;
    time_text(time, sizeof time);
    if (getrandom(&random, sizeof random, 0) != (ssize_t)sizeof random)
        random = (uint32_t)getpid();
    snprintf(request->name, sizeof request->name, "%s-%08x", time, random);
}

static void name_asker(struct run_request *request)
{
    char host[RUNDIR_HOST_BYTES] = "";
    struct passwd entry, *found = NULL;
    char buffer[4096];
    if (request->by[0])
        return;
    gethostname(host, sizeof host - 1);
    if (getpwuid_r(geteuid(), &entry, buffer, sizeof buffer, &found) == 0 && found)
        snprintf(request->by, sizeof request->by, "%.31s@%s", found->pw_name, host);
    else
        snprintf(request->by, sizeof request->by, "%ld@%s", (long)geteuid(), host);
}

json_t *rundir_encode_request(const struct rundir *rundir, struct run_request *request)
{
    name_request(request);
    name_asker(request);
    json_t *root = json_pack("{s:s, s:s, s:s, s:I, s:I, s:s, s:s, s:s}", "task", rundir->task,
                             "name", request->name, "request", request->request, "count",
                             (json_int_t)request->count, "member", (json_int_t)request->member,
                             "host", request->host, "hosts", request->hosts, "by", request->by);
    if (request->end_time_s > 0)
        json_object_set_new(root, "end_time_s", json_real(request->end_time_s));
    return root;
}

int rundir_put_request(struct rundir *rundir, struct run_request *request, struct error *error)
{
    char path[PATH_MAX], name[96];
    if (!is_one_of(request->request, request_names))
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "request \"%s\": expected checkpoint, stop, restart, handover, scale, "
                         "drain, undrain or hosts",
                         request->request);
    int code = file_join(path, sizeof path, rundir->path, "requests", error);
    if (code == ONWARD_OK)
        code = file_make_directories(path, error);
    if (code != ONWARD_OK)
        return rundir_judge_access(code, error);
    json_t *root = rundir_encode_request(rundir, request);
    json_object_del(root, "name"); /* The file has that name. */
    snprintf(name, sizeof name, "requests/%s" SUFFIX, request->name);
    code = rundir_write_json(rundir, name, root, NULL, error);
    return rundir_judge_access(code, error);
}

/* Replaces a file name by that of the next newer request, or by "" if there is none. "" stands
 * before the oldest request, too. */
static int find_next(const char *directory, char name[NAME_MAX + 1], struct error *error)
{
    char before[NAME_MAX + 1];
    strcpy(before, name);
    name[0] = '\0';
    DIR *requests = opendir(directory);
    if (!requests)
        return errno == ENOENT ? ONWARD_OK
                               : error_set_errno(error, ONWARD_ERR_IO, errno, "%s", directory);
    const struct dirent *entry;
    while ((entry = file_next_entry(requests)) != NULL) {
        size_t length = strlen(entry->d_name);
        if (entry->d_name[0] == '.' || length > NAME_MAX || !ends_with(entry->d_name, SUFFIX) ||
            strcmp(entry->d_name, before) <= 0)
            continue;
        if (!name[0] || strcmp(entry->d_name, name) < 0)
            memcpy(name, entry->d_name, length + 1);
    }
    int code =
        errno == 0 ? ONWARD_OK : error_set_errno(error, ONWARD_ERR_IO, errno, "%s", directory);
    closedir(requests);
    return code;
}

/* Returns NULL for a valid request to this task, or else a text that says what was expected. */
static const char *decode_request(json_t *root, const char *task, struct run_request *request)
{
    const char *what = NULL, *host = "", *hosts = "", *by = "", *meant = task;
    json_int_t count = 0, member = 0;
    json_error_t problem;
    if (json_unpack_ex(root, &problem, 0, "{s:s, s?s, s?I, s?I, s?s, s?s, s?s}", "request", &what,
                       "task", &meant, "count", &count, "member", &member, "host", &host, "hosts",
                       &hosts, "by", &by) != 0)
        return "\"request\" as a text, \"count\" and \"member\" as whole numbers, \"task\", "
               "\"host\", \"hosts\" and \"by\" as texts";
    if (strcmp(meant, task) != 0)
        return "\"task\" to be this task";
    if (!is_one_of(what, request_names))
        return "\"request\" to be checkpoint, stop, restart, handover, scale, drain, undrain or "
               "hosts";
    if (count < 0 || count > MAX_COUNT || member < 0 || member > UINT32_MAX)
        return "\"count\" of 0 to 1048576 and \"member\" of at least 0";
    if (strlen(host) >= sizeof request->host || strlen(by) >= sizeof request->by)
        return "\"host\" and \"by\" of at most 255 bytes";
    if (strlen(hosts) >= sizeof request->hosts || (!strcmp(what, "hosts") && !*hosts))
        return "\"hosts\" as NAME:SLOTS,... of at most 4095 bytes";
    snprintf(request->hosts, sizeof request->hosts, "%s", hosts);
    snprintf(request->request, sizeof request->request, "%s", what);
    snprintf(request->host, sizeof request->host, "%s", host);
    snprintf(request->by, sizeof request->by, "%s", by);
    request->count = count;
    request->end_time_s = json_number_value(json_object_get(root, "end_time_s"));
    request->member = member;
    return NULL;
}

bool rundir_decode_request(const struct rundir *rundir, json_t *root, struct run_request *request)
{
    const char *name = json_string_value(json_object_get(root, "name"));
    *request = (struct run_request){.count = 0};
    snprintf(request->name, sizeof request->name, "%s", name ? name : "");
    return name && !decode_request(root, rundir->task, request);
}

int rundir_visit_accepted(const struct rundir *rundir, int64_t epoch, rundir_request_visitor *visit,
                          void *context, struct error *error)
{
    char path[PATH_MAX], *line = NULL;
    size_t room = 0;
    struct run_request request;
    int code = file_join(path, sizeof path, rundir->path, "events.jsonl", error);
    FILE *file = code == ONWARD_OK ? fopen(path, "re") : NULL;
    if (!file)
        return code != ONWARD_OK ? code : error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    while (getline(&line, &room, file) > 0) {
        json_t *event = strstr(line, "\"accepted\"") ? json_loads(line, 0, NULL) : NULL;
        if (json_is_true(json_object_get(event, "accepted")) &&
            json_integer_value(json_object_get(event, "incarnation")) == rundir->incarnation &&
            json_integer_value(json_object_get(event, "epoch")) >= epoch &&
            rundir_decode_request(rundir, event, &request)) {
            request.is_accepted = true;
            visit(context, &request);
        }
        json_decref(event);
    }
    free(line);
    fclose(file);
    return ONWARD_OK;
}

/* `reason` follows the new name of the file in the message. */
static int reject(const char *path, const char *reason, const char *more, struct error *error)
{
    char rejected[PATH_MAX + 16];
    snprintf(rejected, sizeof rejected, "%.*s.rejected", (int)(strlen(path) - strlen(SUFFIX)),
             path);
    if (rename(path, rejected) != 0 && unlink(path) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot be moved away", path);
    return error_set(error, ONWARD_ERR_INPUT, "%s%s%s", rejected, reason, more);
}

/* If `kind` is not NULL, only a request of that kind is taken. */
static int take_file(const struct rundir *rundir, const char *file, const char *kind,
                     struct run_request *request, bool *found, struct error *error)
{
    char name[NAME_MAX + 16], path[PATH_MAX], stranger[RUNDIR_STRANGER_BYTES];
    json_t *root;
    snprintf(name, sizeof name, "requests/%s", file);
    int code = file_join(path, sizeof path, rundir->path, name, error);
    if (code != ONWARD_OK)
        return code;
    code = rundir_check_asker(rundir, path, stranger, error);
    if (code == ONWARD_OK && *stranger)
        return reject(path, " belongs to ", stranger, error);
    if (code == ONWARD_OK)
        code = rundir_read_json(rundir, name, &root, error);
    if (code == ONWARD_ERR_NOT_FOUND)
        return ONWARD_OK; /* another process has just taken the request */
    if (code == ONWARD_ERR_CORRUPT)
        return reject(path, ": no request: expected ", "a JSON object", error);
    if (code != ONWARD_OK)
        return code;
    *request = (struct run_request){.count = 0};
    snprintf(request->name, sizeof request->name, "%.*s", (int)(strlen(file) - strlen(SUFFIX)),
             file);
    const char *expected = decode_request(root, rundir->task, request);
    json_decref(root);
    if (expected)
        return reject(path, ": no request: expected ", expected, error);
    if (kind && strcmp(request->request, kind) != 0)
        return ONWARD_OK;
    if (unlink(path) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    *found = true;
    return ONWARD_OK;
}

int rundir_take_request_of(struct rundir *rundir, const char *kind, struct run_request *request,
                           bool *found, struct error *error)
{
    char directory[PATH_MAX], file[NAME_MAX + 1] = "";
    *found = false;
    int code = file_join(directory, sizeof directory, rundir->path, "requests", error);
    while (code == ONWARD_OK && !*found) {
        code = find_next(directory, file, error);
        if (code != ONWARD_OK || !file[0])
            break;
        if (rundir->incarnation > 0)
            code = rundir_check_fence(rundir, error); /* leave the request to a newer incarnation */
        if (code == ONWARD_OK)
            code = take_file(rundir, file, kind, request, found, error);
    }
    return code;
}

int rundir_take_request(struct rundir *rundir, struct run_request *request, bool *found,
                        struct error *error)
{
    return rundir_take_request_of(rundir, NULL, request, found, error);
}
