/* recipe_results.c - see recipe_results.h. */
#include "cli/drill/recipe_results.h"

#include <ctype.h>
#include <errno.h>
#include <fts.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/sandbox.h"
#include "launch/recipe/kept_files.h"
#include "launch/recipe/output_cut.h"
#include "store/io/file.h"

enum { MOST_NAMED = 5, ANY_NUMBERS = 2 };
static const int64_t most_copied_bytes = 4LL << 30;

/* Returns the recipe as it is seen from the sandbox. The copy owns nothing. */
static struct recipe_use move_into(const struct recipe_use *use, const struct sandbox *sandbox)
{
    struct recipe_use moved = *use;
    char here[PATH_MAX];
    if (!getcwd(here, sizeof here) ||
        snprintf(moved.directory, sizeof moved.directory, "%s" SANDBOX_INSIDE "%s", sandbox->path,
                 *use->directory ? use->directory : here) >= (int)sizeof moved.directory)
        snprintf(moved.directory, sizeof moved.directory, "%s", sandbox->directory);
    return moved;
}

static int copy_linked_files(const struct sandbox *sandbox, struct error *error)
{
    char target[PATH_MAX];
    struct stat status;
    int64_t bytes = 0;
    FTS *tree =
        fts_open((char *[]){(char *)sandbox->directory, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    int code = tree ? ONWARD_OK
                    : error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", sandbox->path);
    for (const FTSENT *file; code == ONWARD_OK && (file = fts_read(tree));) {
        if (file->fts_info != FTS_SL || !realpath(file->fts_path, target) ||
            begins_with(target, sandbox->path) || stat(target, &status) != 0 ||
            !S_ISREG(status.st_mode) || access(target, R_OK | W_OK) != 0 || !access(target, X_OK))
            continue;
        if ((bytes += status.st_size) > most_copied_bytes)
            code = error_set(error, ONWARD_ERR_INPUT,
                             "drill: expected at most 4 GiB of files in this directory");
        else if (unlink(file->fts_path) != 0)
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", file->fts_path);
        else
            code = kept_files_copy(target, file->fts_path, (struct pulse){.beat = NULL}, error);
    }
    if (tree)
        fts_close(tree);
    return code;
}

/* The part of a path that exists tells where the rest will be. */
static int check_inside(const char *given, const struct sandbox *sandbox, struct error *error)
{
    char path[PATH_MAX], real[PATH_MAX] = "";
    snprintf(path, sizeof path, "%s", given);
    while (!realpath(path, real) && strrchr(path, '/'))
        *strrchr(path, '/') = '\0';
    if (begins_with(real, sandbox->path))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "drill: the code would change files in %.400s: expected its files in this "
                     "directory, of which the drill makes a copy",
                     real);
}

static int check_forms(const struct recipe_use *use, const json_t *forms,
                       const struct sandbox *sandbox, struct error *error)
{
    char path[PATH_MAX];
    int code = ONWARD_OK;
    for (size_t i = 0; code == ONWARD_OK && i < json_array_size(forms); i++) {
        char *form = strdup(json_string_value(json_array_get(forms, i)));
        if (form && strstr(form, "{step}"))
            *strstr(form, "{step}") = '\0';
        if (form && recipe_use_path(use, form, NULL, path))
            code = check_inside(path, sandbox, error);
        free(form);
    }
    return code;
}

int recipe_results_confine(const struct recipe_use *use, const struct sandbox *sandbox,
                           struct error *error)
{
    struct recipe_use moved = move_into(use, sandbox);
    const char *path;
    int code = copy_linked_files(sandbox, error);
    if (code == ONWARD_OK)
        code =
            check_forms(&moved, json_object_get(json_object_get(use->recipe, "restart"), "files"),
                        sandbox, error);
    json_t *outputs = output_cut_list(&moved), *item;
    json_object_foreach(outputs, path, item)
    {
        code = code == ONWARD_OK ? check_inside(path, sandbox, error) : code;
    }
    json_decref(outputs);
    return code;
}

/* Returns the largest relative difference of two numbers, or INFINITY if anything else differs. */
static double compare_numbers(const char *one, const char *other)
{
    double largest = 0;
    for (;;) {
        one += strspn(one, " \t");
        other += strspn(other, " \t");
        char *one_end = (char *)one, *other_end = (char *)other;
        double a = isspace((unsigned char)*one) ? 0 : strtod(one, &one_end);
        double b = isspace((unsigned char)*other) ? 0 : strtod(other, &other_end);
        bool are_numbers = one_end > one && other_end > other && isfinite(a) && isfinite(b);
        if (!are_numbers && (*one != *other || !*one))
            return *one == *other ? largest : INFINITY;
        if (are_numbers)
            largest = fmax(largest, fabs(a - b) / fmax(1, fmax(fabs(a), fabs(b))));
        one = are_numbers ? one_end : one + 1;
        other = are_numbers ? other_end : other + 1;
    }
}

/* Returns 0 for the same bytes, and ANY_NUMBERS for binary files of the same size. */
static double compare_files(const char *expected, const char *got)
{
    FILE *one = fopen(expected, "re"), *other = fopen(got, "re");
    bool is_same = true, is_binary = false;
    int a = 0, b = 1;
    while (one && other) {
        a = getc(one);
        b = getc(other);
        if (a == EOF || b == EOF)
            break;
        is_same &= a == b;
        is_binary |= a == 0;
    }
    if (one)
        fclose(one);
    if (other)
        fclose(other);
    if (!one || !other || is_binary || (is_same && a == b))
        return a != b ? INFINITY : is_same ? 0 : ANY_NUMBERS;
    char *texts[] = {recipe_use_read(expected, 0), recipe_use_read(got, 0)};
    double difference = texts[0] && texts[1] ? compare_numbers(texts[0], texts[1]) : INFINITY;
    free(texts[0]);
    free(texts[1]);
    return difference;
}

static void tell_difference(const char *name, double difference)
{
    if (isinf(difference))
        printf("    %s is missing, or has another length or form\n", name);
    else if (difference == ANY_NUMBERS)
        printf("    %s has the same length, but other bytes\n", name);
    else
        printf("    %s has the same form; its numbers differ by up to %.1g\n", name, difference);
}

bool recipe_results_compare(const struct recipe_use *use, const struct sandbox *expected,
                            const struct sandbox *got)
{
    const json_t *forms = json_object_get(use->recipe, "results");
    struct recipe_use moved = move_into(use, expected);
    char path[2 * PATH_MAX];
    struct stat status;
    double largest = 0;
    int count = 0, different = 0;
    for (size_t i = 0; i < json_array_size(forms); i++) {
        glob_t found;
        recipe_use_glob(&moved, json_string_value(json_array_get(forms, i)), &found);
        for (size_t k = 0; k < found.gl_pathc; k++) {
            const char *file = found.gl_pathv[k];
            if (!begins_with(file, moved.directory) || stat(file, &status) != 0 ||
                !S_ISREG(status.st_mode) || status.st_mtime < expected->made)
                continue;
            snprintf(path, sizeof path, "%s%s", got->path, file + strlen(expected->path));
            double difference = compare_files(file, path);
            count++;
            largest = fmax(largest, difference);
            if (difference > 0 && different++ < MOST_NAMED)
                tell_difference(file + strlen(moved.directory) + 1, difference);
        }
        globfree(&found);
    }
    if (count == 0)
        printf("    the code has written none of the recipe's `results', so nothing is compared\n");
    else if (different < count)
        printf("    %d of %d result files are the same\n", count - different, count);
    return largest <= json_number_value(json_object_get(use->recipe, "tolerance"));
}
