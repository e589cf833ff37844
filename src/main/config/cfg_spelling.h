/* Measures how far a misspelled key or value is from the right one. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_SPELLING_H
#define ZKLUA_MAIN_CONFIG_CFG_SPELLING_H

#include <stdbool.h>
#include <stddef.h>

enum { ZKL_CFG_FOLDED_SIZE = 80 };

/* Copies the letters and digits in lower case. false: there are too many. */
bool zkl_cfg_fold(const char *name, char folded[ZKL_CFG_FOLDED_SIZE]);

/* The number of insertions, deletions, replacements and swaps of neighbors between two folded names. */
size_t zkl_cfg_distance(const char *a, const char *b);

/* How many edits still count as a typing error in a key of this size. */
size_t zkl_cfg_edits_max(size_t size);

/* Whether `word` is `right`, apart from case, punctuation and one edit more than a key may have. */
bool zkl_cfg_is_misspelling(const char *word, const char *right);

#endif
