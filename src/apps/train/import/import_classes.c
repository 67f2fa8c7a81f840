/* import_classes.c - see import_classes.h. */
#include "apps/train/import/import_classes.h"

#include <math.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utf8proc.h>

/* A class that is not an integer from 0 to IMPORT_MAX_LABEL. */
struct other {
    char name[FIELD_NAME_BYTES];
    bool is_number;
    double value;
    int32_t number; /* assigned by classes_settle */
};

/* Numbers sort by value, and come before texts. */
static int compare(const void *one, const void *two)
{
    const struct other *a = one, *b = two;
    if (a->is_number != b->is_number)
        return a->is_number ? -1 : 1;
    if (a->is_number)
        return (a->value > b->value) - (a->value < b->value);
    return strcmp(a->name, b->name);
}

int classes_open(struct classes *classes, enum import_target target, struct error *error)
{
    *classes = (struct classes){.target = target};
    classes->is_used = calloc(IMPORT_MAX_LABEL + 1, sizeof *classes->is_used);
    classes->numbers = calloc(IMPORT_MAX_LABEL + 1, sizeof *classes->numbers);
    if (classes->is_used && classes->numbers)
        return ONWARD_OK;
    classes_close(classes);
    return error_set(error, ONWARD_ERR_MEMORY, "out of memory for classes");
}

void classes_close(struct classes *classes)
{
    tdestroy(classes->others, free);
    free(classes->is_used);
    free(classes->numbers);
    free(classes->names);
    *classes = (struct classes){.is_used = NULL};
}

static int add_other(struct classes *classes, const struct other *other)
{
    if (tfind(other, &classes->others, compare))
        return ONWARD_OK;
    struct other *copy = malloc(sizeof *copy);
    if (copy)
        *copy = *other;
    if (!copy || !tsearch(copy, &classes->others, compare)) {
        free(copy);
        return ONWARD_ERR_MEMORY;
    }
    classes->other_count++;
    return ONWARD_OK;
}

static bool is_whole_label(double value)
{
    return value >= 0 && value <= IMPORT_MAX_LABEL && value == (double)(int32_t)value;
}

static struct other other_of(const struct field_style *style, const struct field *field)
{
    struct other other = {.number = 0};
    other.is_number = field_number(style, field, &other.value);
    field_text(field, other.name, sizeof other.name);
    return other;
}

/* This fast path parses a short unsigned integer, the form that nearly all labels have. */
static bool quick_label(const struct field *field, uint32_t *label)
{
    ptrdiff_t digits = field->end - field->begin;
    *label = 0;
    if (digits < 1 || digits > 4)
        return false;
    for (const char *c = field->begin; c < field->end; c++) {
        if (*c < '0' || *c > '9')
            return false;
        *label = 10 * *label + (uint32_t)(*c - '0');
    }
    return true;
}

static void note_label(struct classes *classes, uint32_t label)
{
    classes->used += !classes->is_used[label];
    classes->is_used[label] = 1;
    classes->most = label > classes->most ? label : classes->most;
}

int classes_note(struct classes *classes, const struct field_style *style,
                 const struct field *field, const char **expected)
{
    uint32_t label;
    *expected = NULL;
    if (quick_label(field, &label)) {
        note_label(classes, label);
        return ONWARD_OK;
    }
    struct other other = other_of(style, field);
    if (other.is_number && is_whole_label(other.value)) {
        note_label(classes, (uint32_t)other.value);
        return ONWARD_OK;
    }
    if (other.is_number &&
        (classes->target == IMPORT_TARGET_VALUE || floor(other.value) != other.value))
        classes->has_decimals = true;
    else if (classes->target == IMPORT_TARGET_VALUE)
        *expected = "a number";
    else if (!field_is_utf8(field))
        *expected = "a class in UTF-8 (or --encoding windows-1252, or another)";
    else if (field->end - field->begin >= FIELD_NAME_BYTES)
        *expected = "a class of fewer than 128 bytes";
    else
        classes->has_text = classes->has_text || !other.is_number;
    if (classes->has_decimals && classes->target == IMPORT_TARGET_CLASS)
        *expected = "a class, which is a whole number or a word";
    else if (classes->has_text && classes->has_decimals)
        *expected = "either classes or numbers with decimals in all rows";
    if (*expected || classes->has_decimals)
        return ONWARD_OK;
    if (classes->used + classes->other_count > IMPORT_MAX_LABEL &&
        !tfind(&other, &classes->others, compare))
        *expected = "at most 65536 classes; --target value is for numbers to predict";
    return *expected ? ONWARD_OK : add_other(classes, &other);
}

/* Labels serve as class numbers if they are integers from 0 and most of their range is used. */
static bool are_numbered(const struct classes *classes)
{
    return classes->other_count == 0 && classes->is_used[0] && classes->most < 2 * classes->used;
}

/* Selects the kind of classes that one walk of the tree numbers. */
struct numbering {
    struct classes *classes;
    bool of_numbers, below_0;
};

/* twalk hands its callback no context, and twalk_r needs glibc 2.30. */
static _Thread_local struct numbering walked;

static void number_other(const void *node, VISIT visit, int depth)
{
    (void)depth;
    const struct numbering *numbering = &walked;
    struct classes *classes = numbering->classes;
    struct other *other = *(struct other *const *)node;
    if ((visit != postorder && visit != leaf) || other->is_number != numbering->of_numbers ||
        (other->is_number && (other->value < 0) != numbering->below_0))
        return;
    memcpy(classes->names[classes->count], other->name, sizeof other->name);
    other->number = (int32_t)classes->count++;
}

static void number_others(struct numbering numbering)
{
    walked = numbering;
    twalk(numbering.classes->others, number_other);
}

/* The order is: negative numbers, 0 to IMPORT_MAX_LABEL, larger numbers, then texts. */
static void number_all(struct classes *classes)
{
    struct numbering below = {classes, true, true}, above = {classes, true, false},
                     texts = {classes, false, false};
    number_others(below);
    for (uint32_t label = 0; label <= classes->most; label++) {
        if (!classes->is_used[label])
            continue;
        snprintf(classes->names[classes->count], FIELD_NAME_BYTES, "%u", label);
        classes->numbers[label] = (int32_t)classes->count++;
    }
    number_others(above);
    number_others(texts);
}

int classes_settle(struct classes *classes, struct error *error)
{
    bool has_values = classes->target == IMPORT_TARGET_VALUE ||
                      (classes->target == IMPORT_TARGET_AUTO && classes->has_decimals);
    classes->target = has_values ? IMPORT_TARGET_VALUE : IMPORT_TARGET_CLASS;
    if (has_values)
        return ONWARD_OK;
    if (are_numbered(classes)) {
        classes->count = classes->most + 1;
        for (uint32_t label = 0; label <= classes->most; label++)
            classes->numbers[label] = (int32_t)label;
        return ONWARD_OK;
    }
    classes->names = calloc((size_t)classes->used + classes->other_count, sizeof *classes->names);
    if (!classes->names)
        return error_set(error, ONWARD_ERR_MEMORY, "out of memory for the names of classes");
    number_all(classes);
    return ONWARD_OK;
}

bool classes_find(const struct classes *classes, const struct field_style *style,
                  const struct field *field, double *found)
{
    uint32_t label;
    if (classes->target == IMPORT_TARGET_CLASS && quick_label(field, &label)) {
        *found = classes->numbers[label];
        return classes->is_used[label];
    }
    struct other other = other_of(style, field);
    if (classes->target == IMPORT_TARGET_VALUE) {
        *found = other.value;
        return other.is_number;
    }
    if (other.is_number && is_whole_label(other.value)) {
        *found = classes->numbers[(uint32_t)other.value];
        return classes->is_used[(uint32_t)other.value];
    }
    struct other *const *node = tfind(&other, &classes->others, compare);
    if (node)
        *found = (*node)->number;
    return node != NULL;
}

/* Returns the name in one case and one width of its letters, without blanks and full stops. The
 * caller frees it. NULL means that memory is short. */
static char *fold(const char *name)
{
    char *folded = (char *)utf8proc_NFKC_Casefold((const utf8proc_uint8_t *)name), *to = folded;
    for (const char *from = folded; from && (*to = *from) != '\0'; from++)
        to += !strchr(" .\t", *from);
    return folded;
}

bool classes_find_alike(const struct classes *classes, uint32_t *one, uint32_t *other)
{
    enum { MOST_COMPARED = 1000 };
    char *folded[MOST_COMPARED];
    uint32_t count = 0;
    bool is_found = false;
    for (; classes->has_text && !is_found && count < classes->count && count < MOST_COMPARED;
         count++) {
        folded[count] = fold(classes->names[count]);
        for (uint32_t i = 0; !is_found && i < count; i++) {
            is_found = folded[i] && folded[count] && !strcmp(folded[i], folded[count]);
            *one = i;
            *other = count;
        }
    }
    while (count > 0)
        free(folded[--count]);
    return is_found;
}
