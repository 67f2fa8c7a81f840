/* record_write.c - see record.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <yaml.h>

#include "store/io/file.h"
#include "store/io/record.h"

/* These return the number of the new node, or 0. libyaml takes only UTF-8. */
static int add_text(yaml_document_t *document, const char *text)
{
    return yaml_document_add_scalar(document, NULL, (yaml_char_t *)(text ? text : ""), -1,
                                    YAML_ANY_SCALAR_STYLE);
}

static int add_texts(yaml_document_t *document, char *const *texts, uint32_t count)
{
    int list = yaml_document_add_sequence(document, NULL, YAML_BLOCK_SEQUENCE_STYLE);
    for (uint32_t i = 0; list && i < count; i++) {
        int item = add_text(document, texts[i]);
        if (!item || !yaml_document_append_sequence_item(document, list, item))
            return 0;
    }
    return list;
}

static int add_value(yaml_document_t *document, const struct record_field *field,
                     const char *record)
{
    const void *value = record + field->offset, *count = record + field->count_offset;
    char number[32];
    if (field->kind == RECORD_TEXT)
        return add_text(document, *(char *const *)value);
    if (field->kind == RECORD_TEXTS)
        return add_texts(document, *(char **const *)value, *(const uint32_t *)count);
    if (field->kind == RECORD_COUNT)
        snprintf(number, sizeof number, "%" PRIu32, *(const uint32_t *)value);
    else if (field->kind == RECORD_INTEGER)
        snprintf(number, sizeof number, "%" PRId64, *(const int64_t *)value);
    else
        snprintf(number, sizeof number, "%.17g", *(const double *)value);
    return add_text(document, number);
}

static bool is_empty(const struct record_field *field, const char *record)
{
    const void *value = record + field->offset, *count = record + field->count_offset;
    if (field->kind == RECORD_TEXTS)
        return *(const uint32_t *)count == 0;
    return field->kind == RECORD_TEXT && (!*(char *const *)value || !**(char *const *)value);
}

/* Deletes the document. The caller frees *text, also after a failure. */
static bool emit(yaml_document_t *document, char **text, size_t *size)
{
    yaml_emitter_t emitter;
    FILE *file = open_memstream(text, size);
    bool is_written = file && yaml_emitter_initialize(&emitter);
    if (is_written) {
        yaml_emitter_set_output_file(&emitter, file);
        yaml_emitter_set_width(&emitter, -1);
        is_written = yaml_emitter_dump(&emitter, document) && yaml_emitter_close(&emitter);
        yaml_emitter_delete(&emitter);
    } else
        yaml_document_delete(document);
    return file && fclose(file) == 0 && is_written;
}

int record_write(const char *path, const struct record_field *fields, const void *record,
                 struct error *error)
{
    yaml_document_t document;
    char *text = NULL;
    size_t size = 0;
    if (!yaml_document_initialize(&document, NULL, NULL, NULL, 0, 0))
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    int root = yaml_document_add_mapping(&document, NULL, YAML_BLOCK_MAPPING_STYLE);
    for (const struct record_field *field = fields; field->key; field++) {
        if (field->is_new && is_empty(field, record))
            continue;
        int key = add_text(&document, field->key), value = add_value(&document, field, record);
        if (root && key && value && yaml_document_append_mapping_pair(&document, root, key, value))
            continue;
        yaml_document_delete(&document);
        return error_set(error, ONWARD_ERR_INPUT, "%s: %s cannot be stored: expected text in UTF-8",
                         path, field->key);
    }
    int code = emit(&document, &text, &size)
                   ? file_replace(path, text, size, error)
                   : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    free(text);
    return code;
}
