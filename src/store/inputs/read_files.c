/* read_files.c - see read_files.h. */
#include "store/inputs/read_files.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "store/inputs/content.h"
#include "store/io/file.h"
#include "store/io/hash.h"

enum { HASH_DIGITS = 16, PLACE_BYTES = 2 * PATH_MAX };

/* Every member may sum a file, so a larger one is compared by its samples and its time. */
static const uint64_t most_summed_bytes = 16 << 20;

static const char *locate(char place[PLACE_BYTES], const char *run, const char *name,
                          const char *ending)
{
    snprintf(place, PLACE_BYTES, "%s/reads/%s%s", run, name, ending);
    return place;
}

static const char *locate_file(char place[PLACE_BYTES], const char *run, const char *path,
                               const char *ending)
{
    char name[HASH_DIGITS + 1];
    snprintf(name, sizeof name, "%016" PRIx64, (uint64_t)XXH3_64bits(path, strlen(path)));
    return locate(place, run, name, ending);
}

static bool read_link(const char *place, char text[PATH_MAX])
{
    ssize_t count = readlink(place, text, PATH_MAX - 1);
    text[count > 0 ? count : 0] = '\0';
    return count > 0;
}

/* A file server's clock may be ahead, or count whole seconds. The link's own time shows that. */
int64_t read_files_begin(const char *run, int64_t loaded_ns, int64_t now_ns)
{
    char place[PLACE_BYTES], text[PATH_MAX];
    struct stat link;
    (void)mkdir(locate(place, run, "", ""), 0700);
    snprintf(text, sizeof text, "%" PRId64 " %" PRId64, loaded_ns, now_ns);
    (void)!symlink(text, locate(place, run, "begun", ""));
    if (!read_link(place, text) || lstat(place, &link) != 0 ||
        sscanf(text, "%" SCNd64 " %" SCNd64, &loaded_ns, &now_ns) != 2)
        return loaded_ns;
    int64_t ahead_ns = content_time(&link) + (link.st_mtim.tv_nsec ? 0 : 1000000000) - now_ns;
    return loaded_ns + (ahead_ns > 0 ? ahead_ns : 0);
}

void read_files_note(const char *run, const char *path, bool is_as_read)
{
    char place[PLACE_BYTES], text[PATH_MAX];
    if (read_link(locate_file(place, run, path, ""), text))
        return;
    json_t *entry =
        json_pack("{s:s, s:s}", "path", path, "directory", getcwd(text, sizeof text) ? text : "");
    if (entry && is_as_read)
        content_describe(entry, path, most_summed_bytes);
    char *note = json_dumps(entry, JSON_COMPACT);
    if ((!note || symlink(note, place) != 0) && !read_link(place, text))
        read_files_note_unknown(run, "a file that it has read could not be noted");
    free(note);
    json_decref(entry);
}

void read_files_note_output(const char *run, const char *path)
{
    char place[PLACE_BYTES];
    (void)!symlink("-", locate_file(place, run, path, ".output"));
}

void read_files_note_unknown(const char *run, const char *reason)
{
    char place[PLACE_BYTES];
    (void)!symlink(reason, locate(place, run, "unknown", ""));
}

bool read_files_are_unknown(const char *run, char reason[PATH_MAX])
{
    char place[PLACE_BYTES];
    return read_link(locate(place, run, "unknown", ""), reason);
}

static bool has_changed(const json_t *was, const char *path)
{
    json_t *is = json_object();
    content_describe(is, path, most_summed_bytes);
    bool has = !is || (content_is_known(is) &&
                       (!content_is_known(was) || content_compare(was, is) != CONTENT_SAME));
    json_decref(is);
    return has;
}

static void visit_note(const char *run, const char *name, read_files_visitor *visit, void *context)
{
    char place[PLACE_BYTES], text[PATH_MAX];
    const char *path, *directory;
    json_t *was = read_link(locate(place, run, name, ""), text) ? json_loads(text, 0, NULL) : NULL;
    if (json_unpack(was, "{s:s, s:s}", "path", &path, "directory", &directory) == 0) {
        size_t length = strlen(directory);
        bool is_output = read_link(locate(place, run, name, ".output"), text);
        if (begins_with(path, directory) && path[length] == '/' &&
            has_changed(was, path + length + 1))
            visit(context, path + length + 1, is_output);
        else if (has_changed(was, path))
            visit(context, path, is_output);
    }
    json_decref(was);
}

void read_files_visit_changed(const char *run, read_files_visitor *visit, void *context)
{
    char place[PLACE_BYTES];
    DIR *folder = opendir(locate(place, run, "", ""));
    for (const struct dirent *entry; folder && (entry = file_next_entry(folder));)
        if (strlen(entry->d_name) == HASH_DIGITS)
            visit_note(run, entry->d_name, visit, context);
    if (folder)
        closedir(folder);
}

void read_files_forget(const char *run)
{
    char place[PLACE_BYTES];
    file_remove_tree(locate(place, run, "", ""));
}
