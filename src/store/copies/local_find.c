/* local_find.c - checks, reads and compares the slots that earlier members left; see local.h. */
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/copies/local_internal.h"
#include "store/io/file.h"

enum { MAX_COPIES = 3, COMPARED_BYTES = 1 << 20 };

struct local_copy {
    struct local_header header;
    struct local_record record;
    struct local_copy *next; /* another member's file with the same step */
    int fd;
    char path[PATH_MAX];
};

const struct local_record *local_newest(const struct local_control *control, bool *damaged)
{
    const struct local_record *newest = NULL;
    bool is_used = false;
    for (uint64_t i = 0; i < 2; i++) {
        const struct local_record *record = &control->records[i];
        is_used = is_used || record->sequence != 0;
        if (record->sequence == 0 || record->sequence % 2 != i || record->step < 0 ||
            record->sum != local_record_sum(record))
            continue;
        if (!newest || record->sequence > newest->sequence)
            newest = record;
    }
    /* `begun` and `not_begun` disagree if the owner was killed between the two stores. The larger
     * value is the safe one: it rejects any record whose slots may be overwritten. */
    uint64_t begun = control->begun, other = ~control->not_begun;
    if (newest && (newest->sequence < begun || newest->sequence < other))
        newest = NULL;
    *damaged = !newest && (is_used || begun != other);
    return newest;
}

struct search {
    const struct local_id *id;
    void (*warn)(void *context, const struct error *problem);
    void *context;
    struct local_copy *best;
};

static int skip(const struct local_copy *copy, const char *why, struct error *problem)
{
    return error_set(problem, ONWARD_ERR_CORRUPT, "%s: %s", copy->path, why);
}

static int read_control(const struct local_copy *copy, struct local_record *record,
                        struct error *problem)
{
    struct local_control control;
    bool damaged;
    int code =
        file_read_at(copy->fd, &control, sizeof control, LOCAL_PAGE_BYTES, copy->path, problem);
    if (code != ONWARD_OK)
        return code;
    const struct local_record *newest = local_newest(&control, &damaged);
    if (damaged)
        return skip(copy, "its records are damaged", problem);
    if (!newest)
        return ONWARD_ERR_NOT_FOUND;
    *record = *newest;
    return ONWARD_OK;
}

/* Call this for an intact header that differs from the expected one. If format, run and task match,
 * the arrays must be the difference. */
static bool is_of_other_arrays(const struct local_header *found,
                               const struct local_header *expected)
{
    return found->format == expected->format && found->run == expected->run &&
           memcmp(found->task, expected->task, LOCAL_TASK_BYTES) == 0;
}

/* Returns whether the file holds a usable state. Sets *problem if the reason against it deserves a
 * warning. */
static bool examine(const struct search *search, struct local_copy *copy, struct error *problem)
{
    struct local_header *found = &copy->header, expected;
    if (file_read_at(copy->fd, found, sizeof *found, 0, copy->path, problem) != ONWARD_OK ||
        local_expect(search->id, found->incarnation, &expected, problem) != ONWARD_OK)
        return false;
    /* The header's fields can be trusted only if its checksum matches. */
    bool is_ours = memcmp(found->magic, expected.magic, sizeof found->magic) == 0 &&
                   found->sum == local_header_sum(found);
    if (is_ours && memcmp(found->boot, expected.boot, sizeof found->boot) != 0)
        return false;
    if (is_ours && found->incarnation >= search->id->incarnation)
        return false;
    bool fits = memcmp(found, &expected, sizeof expected) == 0;
    if (!fits && is_ours && is_of_other_arrays(found, &expected)) {
        if (read_control(copy, &copy->record, problem) == ONWARD_OK && copy->record.step > 0)
            error_set(problem, ONWARD_ERR_INPUT, "%s: holds other arrays than the program protects",
                      copy->path);
        return false;
    }
    if (!fits || found->incarnation < 1 ||
        (uint64_t)lseek(copy->fd, 0, SEEK_END) != expected.file_bytes) {
        skip(copy, "is damaged", problem);
        return false;
    }
    return read_control(copy, &copy->record, problem) == ONWARD_OK;
}

struct copy_id local_copy_id(const struct local_copy *copy)
{
    return (struct copy_id){.incarnation = copy->header.incarnation,
                            .epoch = copy->record.epoch,
                            .step = copy->record.step};
}

/* Keeps up to MAX_COPIES files of the newest state, and closes all others. */
static void keep(struct search *search, struct local_copy *copy)
{
    struct copy_id id = local_copy_id(copy), best = search->best ? local_copy_id(search->best) : id;
    int age = search->best ? saved_compare(&id, &best) : 1;
    if (age > 0)
        local_forget(search->best);
    if (age < 0 || (age == 0 && local_copy_count(search->best) == MAX_COPIES)) {
        local_forget(copy);
        return;
    }
    copy->next = age == 0 ? search->best : NULL;
    search->best = copy;
}

static int check(void *context, const struct saved_file *file, struct error *problem)
{
    struct search *search = context;
    struct local_copy *copy = calloc(1, sizeof *copy);
    if (!copy || saved_path(&search->id->place, file->name, copy->path, NULL) != ONWARD_OK) {
        free(copy);
        return ONWARD_OK;
    }
    copy->fd = saved_open(copy->path);
    if (copy->fd < 0 && errno == EIO)
        error_set_errno(problem, ONWARD_ERR_IO, EIO, "%s: cannot read", copy->path);
    if (copy->fd >= 0 && examine(search, copy, problem))
        keep(search, copy);
    else
        local_forget(copy);
    return problem->code;
}

/* A name does not tell the step, so the search goes through all files. */
static bool take(void *context, int code, struct error *problem)
{
    const struct search *search = context;
    size_t used = strlen(problem->text);
    if (code != ONWARD_OK && code != ONWARD_ERR_IO)
        snprintf(problem->text + used, sizeof problem->text - used,
                 "; this local copy is not used");
    if (code != ONWARD_OK && search->warn)
        search->warn(search->context, problem);
    return true;
}

int local_find(const struct local_id *id, void (*warn)(void *context, const struct error *problem),
               void *context, void (*wait)(void), struct local_copy **copy, struct error *error)
{
    struct search search = {.id = id, .warn = warn, .context = context};
    const struct saved_search slots = {SAVED_SLOTS, check, take, &search, wait};
    struct local_header header;
    struct error problem = {0};
    int code = local_expect(id, id->incarnation, &header, error);
    if (code == ONWARD_OK)
        take(&search, saved_search(&id->place, &slots, &problem), &problem);
    *copy = search.best;
    return code;
}

/* Syncs the file. The kernel reports lost writes only once, so such a file is made read-only as a
 * mark for later readers. */
static int settle(const struct local_copy *copy, struct error *error)
{
    struct stat status;
    if (fstat(copy->fd, &status) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot read", copy->path);
    if (!(status.st_mode & S_IWUSR))
        return error_set(error, ONWARD_ERR_IO, "%s: was not written to the disk before",
                         copy->path);
    int code = file_settle(copy->fd, copy->path, error);
    if (code != ONWARD_OK)
        fchmod(copy->fd, S_IRUSR);
    return code;
}

static uint64_t offset_of(const struct local_copy *copy, uint32_t array)
{
    return local_offset(copy->header.bytes, array, local_bit(copy->record.second, array));
}

/* Checks that no step was committed since the file was found. Otherwise the data read could mix two
 * steps. */
static int check_unchanged(const struct local_copy *copy, struct error *error)
{
    struct local_record record;
    int code = read_control(copy, &record, error);
    if (code == ONWARD_ERR_IO ||
        (code == ONWARD_OK && memcmp(&record, &copy->record, sizeof record) == 0))
        return code;
    return error_set(error, ONWARD_ERR_CORRUPT, "%s: was changed while it was read", copy->path);
}

/* Sets *verdict to LOCAL_DIFFERS if the file's array differs from `data`. */
static int compare_array(const struct local_copy *copy, uint32_t array, const char *data,
                         char *buffer, unsigned *verdict)
{
    uint64_t bytes = copy->header.bytes[array], offset = offset_of(copy, array);
    for (uint64_t done = 0, piece; done < bytes && *verdict == LOCAL_EQUAL; done += piece) {
        piece = bytes - done < COMPARED_BYTES ? bytes - done : COMPARED_BYTES;
        int code = file_read_at(copy->fd, buffer, piece, offset + done, copy->path, NULL);
        if (code != ONWARD_OK)
            return code;
        if (memcmp(buffer, data + done, piece) != 0)
            *verdict = LOCAL_DIFFERS;
    }
    return ONWARD_OK;
}

static unsigned compare_one(const struct local_copy *copy, void *const *data)
{
    unsigned verdict = LOCAL_EQUAL;
    char *buffer = malloc(COMPARED_BYTES);
    int code = buffer ? settle(copy, NULL) : ONWARD_ERR_MEMORY;
    for (uint32_t i = 0; i < copy->header.array_count && code == ONWARD_OK; i++)
        code = compare_array(copy, i, data[i], buffer, &verdict);
    if (code == ONWARD_OK)
        code = check_unchanged(copy, NULL);
    free(buffer);
    return code == ONWARD_OK ? verdict : LOCAL_ALONE;
}

unsigned local_compare(const struct local_copy *copy, void *const *data)
{
    unsigned verdict = LOCAL_ALONE;
    for (; copy && !(verdict & LOCAL_EQUAL); copy = copy->next)
        verdict |= compare_one(copy, data);
    return verdict;
}

static int load_one(const struct local_copy *copy, void *const *data, struct error *error)
{
    const struct local_header *header = &copy->header;
    int code = settle(copy, error);
    for (uint32_t i = 0; i < header->array_count && code == ONWARD_OK; i++)
        code = file_read_at(copy->fd, data[i], header->bytes[i], offset_of(copy, i), copy->path,
                            error);
    return code == ONWARD_OK ? check_unchanged(copy, error) : code;
}

/* Loads each file in turn and compares it with the later ones, until two match. */
int local_load(const struct local_copy *copy, void *const *data, unsigned *verdict,
               struct error *error)
{
    const struct local_copy *readable = NULL;
    int failed = ONWARD_OK;
    *verdict = LOCAL_ALONE;
    for (const struct local_copy *each = copy; each; each = each->next) {
        if (*verdict == LOCAL_DIFFERS && !each->next)
            break;                              /* the last file was compared with all others */
        bool is_told = failed == ONWARD_ERR_IO; /* an I/O error outranks later errors */
        int code = load_one(each, data, is_told ? NULL : error);
        if (code != ONWARD_OK) {
            failed = is_told ? failed : code;
            continue;
        }
        readable = readable ? readable : each;
        *verdict |= local_compare(each->next, data);
        if (*verdict != LOCAL_DIFFERS)
            return ONWARD_OK;
    }
    return readable ? load_one(readable, data, error) : failed;
}

int local_visit(const struct local_copy *copy, uint32_t index, local_use *use, void *context,
                struct error *error)
{
    void *data[ONWARD_MAX_ARRAYS];
    while (index-- > 0)
        copy = copy->next;
    int code = settle(copy, error);
    if (code != ONWARD_OK)
        return code;
    char *base = mmap(NULL, copy->header.file_bytes, PROT_READ, MAP_SHARED, copy->fd, 0);
    if (base == MAP_FAILED)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "%s: cannot be mapped", copy->path);
    for (uint32_t i = 0; i < copy->header.array_count; i++)
        data[i] = base + offset_of(copy, i);
    code = use(context, data, error);
    munmap(base, copy->header.file_bytes);
    return code == ONWARD_OK ? check_unchanged(copy, error) : code;
}

const char *local_copy_path(const struct local_copy *copy)
{
    return copy->path;
}

uint32_t local_copy_count(const struct local_copy *copy)
{
    uint32_t count = 0;
    for (; copy; copy = copy->next)
        count++;
    return count;
}

void local_forget(struct local_copy *copy)
{
    if (!copy)
        return;
    local_forget(copy->next);
    if (copy->fd >= 0)
        close(copy->fd);
    free(copy);
}

static bool is_left_over(void *context, const struct saved_file *file)
{
    const struct local_id *id = context;
    return file->id.incarnation <= id->incarnation &&
           (file->is_unowned ||
            (file->id.incarnation > 0 && file->id.incarnation < id->incarnation));
}

void local_remove_older(const struct local_id *id)
{
    saved_prune(&id->place, SAVED_SLOTS, is_left_over, (void *)id, NULL);
}
