/* Recognizes a password in a text that is meant to be something else, such as a file name. The rules
 * that need the catalogue of keys are in main/config/cfg_redact.c. */
#ifndef ZKLUA_HOST_PASSWORD_TEXT_H
#define ZKLUA_HOST_PASSWORD_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#define ZKL_HIDDEN "***" /* stands for the rest of a name or value */
#define ZKL_HIDDEN_REASON ZKL_HIDDEN " hides text that may be a password"

enum { ZKL_SHORT_WORD_MAX = 5 }; /* bytes; a word this short is not taken for a password */

/* The size of `text` up to the end of its first word such as "password" or "token"; 0: it has none. */
size_t zkl_secret_word_end(const char *text);

/* The size of `text` before the password of one of ZooKeeper's password settings, of
 * digest:USER:PASSWORD or of a JAAS entry; 0: it has none of these. */
size_t zkl_password_offset(const char *text);

/* Whether each byte is an ASCII letter, a digit or in `punctuation`. */
bool zkl_consists_of(const char *word, const char *punctuation);

/* Whether `text` is a '#' and words that have no digits and do not announce a password. */
bool zkl_is_plain_comment(const char *text);

/* Whether the word is an absolute path, or a relative one in lower case or with a usual extension. */
bool zkl_has_path_form(const char *word);

/* How many bytes of the name of a file that should exist may be printed: all if it exists, otherwise
 * the paths and short words with which it begins. */
size_t zkl_file_name_plain_size(const char *name);

#endif
