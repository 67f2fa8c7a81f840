/* predict.c - runs a model over rows and writes the predictions as text. */
#include "apps/train/predict/predict.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/cell.h"

/* Only the start of a cell can make it a formula. */
static void write_text(const struct model *model, FILE *file, const char *prefix, const char *text)
{
    bool is_marked = !*prefix && !model->writes_verbatim && cell_is_formula(text);
    cell_write(file, ',', is_marked ? "'" : prefix, text);
}

const char *predict_find_formula(const struct model *model)
{
    for (uint32_t class = 0; model->class_names && class < model->outputs; class ++)
        if (cell_is_formula(model->class_names + (size_t) class * READER_NAME_BYTES))
            return model->class_names + (size_t) class * READER_NAME_BYTES;
    return cell_is_formula(model->target_name) ? model->target_name : NULL;
}

static void write_class(const struct model *model, FILE *file, const char *prefix, uint32_t class)
{
    if (model->class_names)
        write_text(model, file, prefix, model->class_names + (size_t) class * READER_NAME_BYTES);
    else
        fprintf(file, "%s%" PRIu32, prefix, class);
}

void predict_write_head(const struct model *model, FILE *file)
{
    bool has_classes = model_has_classes(model);
    const char *otherwise = has_classes ? "class" : "value";
    write_text(model, file, "", model->target_name[0] ? model->target_name : otherwise);
    for (uint32_t class = 0; has_classes && class < model->outputs; class ++) {
        fputc(',', file);
        write_class(model, file, "p_", class);
    }
    fputc('\n', file);
}

static bool is_whole(const float *x, uint32_t features)
{
    for (uint32_t i = 0; i < features; i++)
        if (!isfinite(x[i]))
            return false;
    return true;
}

static void write_row(const struct model *model, const double *outputs, bool is_known, FILE *file)
{
    uint32_t best = 0, shown = model_has_classes(model) ? model->outputs : 0;
    for (uint32_t class = 1; class < shown; class ++)
        best = outputs[class] > outputs[best] ? class : best;
    if (!is_known)
        fputs(model_no_class(model), file);
    else if (shown)
        write_class(model, file, "", best);
    else
        fprintf(file, "%.9g", outputs[0]);
    for (uint32_t class = 0; class < shown; class ++)
        if (is_known)
            fprintf(file, ",%.6g", outputs[class]);
        else
            fputs(",NA", file);
    fputc('\n', file);
}

int predict_write_rows(struct model *model, struct reader *reader, uint64_t first, uint64_t count,
                       FILE *file, uint64_t *missing, struct error *error)
{
    int32_t y[MODEL_CHUNK];
    float *x = malloc((size_t)MODEL_CHUNK * model->features * sizeof *x);
    double *outputs = malloc((size_t)MODEL_CHUNK * model->outputs * sizeof *outputs);
    int code = x && outputs ? ONWARD_OK
                            : error_set(error, ONWARD_ERR_MEMORY, "out of memory for predictions");
    for (uint64_t done = 0; done < count && code == ONWARD_OK; done += MODEL_CHUNK) {
        uint32_t rows = count - done < MODEL_CHUNK ? (uint32_t)(count - done) : MODEL_CHUNK;
        code = reader_rows_range(reader, first + done, rows, x, y, error);
        if (code != ONWARD_OK)
            break;
        model_predict(model, x, rows, outputs);
        for (uint32_t row = 0; row < rows; row++) {
            bool is_known = is_whole(x + (size_t)row * model->features, model->features);
            write_row(model, outputs + (size_t)row * model->outputs, is_known, file);
            *missing += !is_known;
        }
    }
    free(x);
    free(outputs);
    return code;
}
