/* record_read.c - see record.h. */
#include <errno.h>
#include <locale.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/words.h"
#include "store/io/record.h"

struct reader {
    const struct record_source *source;
    yaml_document_t document;
    char *record;
    struct error *error;
};

/* The key whose value is being read. */
struct place {
    char path[192]; /* such as "train.optimizer"; "" for the whole file */
    unsigned line;
};

static unsigned line_of(const yaml_node_t *node)
{
    return (unsigned)node->start_mark.line + 1;
}

static const char *text_of(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "?";
}

static int refuse(const struct reader *reader, const struct place *place, const char *problem,
                  const char *detail)
{
    return error_set(reader->error, ONWARD_ERR_INPUT, "%s:%u: %s: %s%s", reader->source->name,
                     place->line, *place->path ? place->path : "the file", problem, detail);
}

static int no_memory(const struct reader *reader)
{
    return error_set(reader->error, ONWARD_ERR_MEMORY, "%s: out of memory", reader->source->name);
}

static int expect_shape(const struct reader *reader, const struct place *place,
                        const yaml_node_t *node, yaml_node_type_t type)
{
    static const char *const shapes[] = {[YAML_NO_NODE] = "nothing",
                                         [YAML_SCALAR_NODE] = "a single value",
                                         [YAML_SEQUENCE_NODE] = "a list",
                                         [YAML_MAPPING_NODE] = "a mapping of keys to values"};
    char expected[64];
    snprintf(expected, sizeof expected, "expected %s, found ", shapes[type]);
    if (node->type != type)
        return refuse(reader, place, expected, shapes[node->type]);
    if (type == YAML_SCALAR_NODE && strlen(text_of(node)) != node->data.scalar.length)
        return refuse(reader, place, "expected a text without the character NUL", "");
    return ONWARD_OK;
}

static int read_text(const struct reader *reader, const struct place *place,
                     const yaml_node_t *node, char **text)
{
    int code = expect_shape(reader, place, node, YAML_SCALAR_NODE);
    if (code == ONWARD_OK && !(*text = strdup(text_of(node))))
        return no_memory(reader);
    return code;
}

static int read_texts(struct reader *reader, const struct place *place, const yaml_node_t *node,
                      char ***texts, uint32_t *count)
{
    int code = expect_shape(reader, place, node, YAML_SEQUENCE_NODE);
    if (code != ONWARD_OK)
        return code;
    const yaml_node_item_t *item = node->data.sequence.items.start;
    const yaml_node_item_t *end = node->data.sequence.items.top;
    if (item < end && !(*texts = calloc((size_t)(end - item), sizeof **texts)))
        return no_memory(reader);
    for (; item < end && code == ONWARD_OK; item++)
        code = read_text(reader, place, yaml_document_get_node(&reader->document, *item),
                         &(*texts)[(*count)++]);
    return code;
}

static bool parse_integer(const char *text, enum record_kind kind, void *value)
{
    char *end;
    errno = 0;
    long long integer = strtoll(text, &end, 10);
    if (end == text || *end || errno ||
        (kind == RECORD_COUNT && (integer < 0 || integer > UINT32_MAX)))
        return false;
    if (kind == RECORD_COUNT)
        *(uint32_t *)value = (uint32_t)integer;
    else
        *(int64_t *)value = integer;
    return true;
}

/* The program may have set any locale, and earlier releases wrote that locale's comma. */
static bool parse_number(const char *text, double *value)
{
    char plain[64], *end = plain;
    if (snprintf(plain, sizeof plain, "%s", text) >= (int)sizeof plain)
        return false;
    char *comma = strchr(plain, ',');
    if (comma)
        *comma = '.';
    locale_t c = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    if (!c)
        return false;
    *value = strtod_l(plain, &end, c);
    freelocale(c);
    return end > plain && !*end;
}

static int read_group(struct reader *reader, const struct place *place, const yaml_node_t *node,
                      const struct record_field *fields);

static int read_value(struct reader *reader, const struct place *place, const yaml_node_t *node,
                      const struct record_field *field)
{
    void *value = reader->record + field->offset;
    if (field->kind == RECORD_GROUP)
        return read_group(reader, place, node, field->fields);
    if (field->kind == RECORD_TEXT)
        return read_text(reader, place, node, value);
    if (field->kind == RECORD_TEXTS)
        return read_texts(reader, place, node, value,
                          (void *)(reader->record + field->count_offset));
    int code = expect_shape(reader, place, node, YAML_SCALAR_NODE);
    if (code != ONWARD_OK)
        return code;
    bool is_read = field->kind == RECORD_NUMBER ? parse_number(text_of(node), value)
                                                : parse_integer(text_of(node), field->kind, value);
    return is_read ? ONWARD_OK : refuse(reader, place, "expected a number, found ", text_of(node));
}

static int refuse_unknown(const struct reader *reader, const struct place *place,
                          const struct record_field *fields)
{
    char text[512];
    struct words keys = words_start(text, sizeof text);
    for (const struct record_field *field = fields; field->key; field++)
        words_add(&keys, "%s%s", field > fields ? ", " : "", field->key);
    return refuse(reader, place, "unknown key, expected one of ", text);
}

static int read_group(struct reader *reader, const struct place *place, const yaml_node_t *node,
                      const struct record_field *fields)
{
    unsigned lines[64] = {0}; /* where each field stands */
    int code = expect_shape(reader, place, node, YAML_MAPPING_NODE);
    if (code != ONWARD_OK)
        return code;
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top && code == ONWARD_OK; pair++) {
        const yaml_node_t *key = yaml_document_get_node(&reader->document, pair->key);
        struct place inner = {.line = line_of(key)};
        snprintf(inner.path, sizeof inner.path, "%.100s%s%.80s", place->path,
                 *place->path ? "." : "", text_of(key));
        size_t i = 0;
        while (fields[i].key && strcmp(fields[i].key, text_of(key)) != 0)
            i++;
        if (!fields[i].key)
            return refuse_unknown(reader, &inner, fields);
        if (lines[i]) {
            inner.line = lines[i];
            return refuse(reader, &inner, "given twice, expected once", "");
        }
        lines[i] = inner.line;
        code = read_value(reader, &inner, yaml_document_get_node(&reader->document, pair->value),
                          &fields[i]);
    }
    for (size_t i = 0; fields[i].key && code == ONWARD_OK; i++)
        if (fields[i].is_needed && !lines[i])
            code = refuse(reader, place, "expected the key ", fields[i].key);
    return code;
}

static bool is_indented_by_tab(const struct record_source *source, size_t line)
{
    const char *at = source->text, *end = at + source->size;
    for (; line > 0 && at < end; at++)
        line -= *at == '\n';
    while (at < end && *at == ' ')
        at++;
    return at < end && *at == '\t';
}

static int refuse_syntax(const struct reader *reader, const yaml_parser_t *parser)
{
    const char *name = reader->source->name;
    size_t line = parser->problem_mark.line;
    if (parser->error == YAML_MEMORY_ERROR)
        return no_memory(reader);
    if (parser->error == YAML_READER_ERROR)
        return error_set(reader->error, ONWARD_ERR_INPUT, "%s: is no YAML: %s at byte %zu", name,
                         parser->problem, parser->problem_offset);
    if (is_indented_by_tab(reader->source, line))
        return error_set(reader->error, ONWARD_ERR_INPUT,
                         "%s:%zu: a tab indents this line, expected blanks, as YAML wants them",
                         name, line + 1);
    if (parser->context && parser->context_mark.line != line)
        return error_set(reader->error, ONWARD_ERR_INPUT,
                         "%s:%zu: is no YAML: %s, %s that begins in line %zu", name, line + 1,
                         parser->problem, parser->context, parser->context_mark.line + 1);
    return error_set(reader->error, ONWARD_ERR_INPUT, "%s:%zu: is no YAML: %s", name, line + 1,
                     parser->problem);
}

/* On success the caller deletes the reader's document. */
static int load(struct reader *reader)
{
    const struct record_source *source = reader->source;
    yaml_parser_t parser;
    yaml_document_t next;
    int code = ONWARD_OK;
    if (!yaml_parser_initialize(&parser))
        return no_memory(reader);
    yaml_parser_set_input_string(&parser, (const unsigned char *)(source->size ? source->text : ""),
                                 source->size);
    if (!yaml_parser_load(&parser, &reader->document) || !yaml_parser_load(&parser, &next))
        code = refuse_syntax(reader, &parser);
    else {
        if (!yaml_document_get_root_node(&reader->document))
            code = error_set(reader->error, ONWARD_ERR_INPUT,
                             "%s: is empty, expected a mapping with data", source->name);
        else if (yaml_document_get_root_node(&next))
            code = error_set(reader->error, ONWARD_ERR_INPUT,
                             "%s: more than one document, expected one", source->name);
        yaml_document_delete(&next);
    }
    if (code != ONWARD_OK)
        yaml_document_delete(&reader->document);
    yaml_parser_delete(&parser);
    return code;
}

int record_read(const struct record_source *source, const struct record_field *fields, void *record,
                struct error *error)
{
    struct reader reader = {.source = source, .record = record, .error = error};
    int code = load(&reader);
    if (code != ONWARD_OK)
        return code;
    const yaml_node_t *root = yaml_document_get_root_node(&reader.document);
    code = read_group(&reader, &(struct place){.line = line_of(root)}, root, fields);
    yaml_document_delete(&reader.document);
    return code;
}

void record_clear(const struct record_field *fields, void *record)
{
    for (const struct record_field *field = fields; field->key; field++) {
        void *value = (char *)record + field->offset;
        if (field->kind == RECORD_GROUP)
            record_clear(field->fields, record);
        if (field->kind == RECORD_TEXT)
            free(*(char **)value);
        if (field->kind != RECORD_TEXTS)
            continue;
        const uint32_t *count = (void *)((char *)record + field->count_offset);
        for (uint32_t i = 0; i < *count; i++)
            free((*(char ***)value)[i]);
        free(*(char ***)value);
    }
}

static unsigned line_below(yaml_document_t *document, const yaml_node_t *node, const char *path)
{
    size_t length = strcspn(path, ".");
    if (node->type != YAML_MAPPING_NODE)
        return 0;
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(document, pair->key);
        if (strlen(text_of(key)) == length && strncmp(text_of(key), path, length) == 0)
            return path[length]
                       ? line_below(document, yaml_document_get_node(document, pair->value),
                                    path + length + 1)
                       : line_of(key);
    }
    return 0;
}

unsigned record_line(const char *text, size_t size, const char *key)
{
    struct reader reader = {.source = &(struct record_source){"", text, size}};
    if (load(&reader) != ONWARD_OK)
        return 0;
    unsigned line =
        line_below(&reader.document, yaml_document_get_root_node(&reader.document), key);
    yaml_document_delete(&reader.document);
    return line;
}
