/* nearest.c - the distance of two words: how many letters have to be added, left out, changed or
 * swapped with the next one. */
#include "cli/base/nearest.h"

#include <stdbool.h>
#include <string.h>

enum { LETTERS = 32 };

static int least(int a, int b)
{
    return a < b ? a : b;
}

static int distance_of(const char *a, const char *b)
{
    int rows = (int)strlen(a), columns = (int)strlen(b);
    int distance[LETTERS + 1][LETTERS + 1];
    if (rows > LETTERS || columns > LETTERS)
        return LETTERS;
    for (int i = 0; i <= rows; i++)
        for (int k = 0; k <= columns; k++) {
            if (!i || !k) {
                distance[i][k] = i + k;
                continue;
            }
            int change = distance[i - 1][k - 1] + (a[i - 1] != b[k - 1]);
            int length = least(distance[i - 1][k], distance[i][k - 1]) + 1;
            distance[i][k] = least(change, length);
            if (i > 1 && k > 1 && a[i - 1] == b[k - 2] && a[i - 2] == b[k - 1])
                distance[i][k] = least(distance[i][k], distance[i - 2][k - 2] + 1);
        }
    return distance[rows][columns];
}

struct nearest nearest_start(const char *word)
{
    /* A name with more than about a third of its letters different is not a likely match. */
    return (struct nearest){word, NULL, (int)strlen(word) / 3 + 2};
}

void nearest_look(struct nearest *nearest, const char *name)
{
    size_t length = strlen(nearest->word);
    bool begins = length > 1 && !strncmp(name, nearest->word, length);
    int distance = begins ? 0 : distance_of(nearest->word, name);
    if (distance < nearest->distance) {
        nearest->distance = distance;
        nearest->found = name;
    }
}
