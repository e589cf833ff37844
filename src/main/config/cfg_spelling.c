/* See cfg_spelling.h. */
#include "main/config/cfg_spelling.h"

#include <ctype.h>
#include <string.h>

bool zkl_cfg_fold(const char *name, char folded[ZKL_CFG_FOLDED_SIZE])
{
    size_t size = 0;
    for (; *name != '\0' && size < ZKL_CFG_FOLDED_SIZE - 1; name++) {
        if (isalnum((unsigned char)*name)) folded[size++] = (char)tolower((unsigned char)*name);
    }
    folded[size] = '\0';
    return *name == '\0';
}

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

size_t zkl_cfg_distance(const char *a, const char *b)
{
    size_t rows[3][ZKL_CFG_FOLDED_SIZE], size = strlen(b), i = 1;
    for (size_t j = 0; j <= size; j++) rows[0][j] = j;
    for (; a[i - 1] != '\0'; i++) {
        size_t *row = rows[i % 3];
        const size_t *above = rows[(i - 1) % 3];
        row[0] = i;
        for (size_t j = 1; j <= size; j++) {
            row[j] = least(least(above[j], row[j - 1]) + 1, above[j - 1] + (a[i - 1] != b[j - 1]));
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
                row[j] = least(row[j], rows[(i - 2) % 3][j - 2] + 1);
            }
        }
    }
    return rows[(i - 1) % 3][size];
}

size_t zkl_cfg_edits_max(size_t size)
{
    return (size_t)(size >= 7) + (size_t)(size >= 12);
}

bool zkl_cfg_is_misspelling(const char *word, const char *right)
{
    char typed[ZKL_CFG_FOLDED_SIZE], known[ZKL_CFG_FOLDED_SIZE];
    return zkl_cfg_fold(word, typed) && zkl_cfg_fold(right, known) &&
           zkl_cfg_distance(typed, known) <= 1 + zkl_cfg_edits_max(strlen(known));
}
