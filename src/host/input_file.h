/* Reads a whole file that a setting names, which may be a pipe.
 *
 * The first read of a pipe waits for its writer (pipe_wait.h). A pipe gives its content only once, but
 * some files are read again, such as a JAAS file for each login. So the content is kept, and a later
 * read returns it unless a writer has the pipe open and delivers new content within a second. */
#ifndef ZKLUA_HOST_INPUT_FILE_H
#define ZKLUA_HOST_INPUT_FILE_H

#include <stddef.h>

enum { ZKL_INPUT_PIPES_MAX = 32 }; /* whose content is kept; one more replaces the oldest */

/* Returns 0, or -errno with *text NULL: -EFBIG for more than `size_max` bytes. A NUL follows the *size
 * bytes of *text, which the caller frees. Any thread may call it. */
int zkl_input_file_read(const char *name, size_t size_max, char **text, size_t *size);

/* The reason for a status of that function. */
const char *zkl_input_file_error(int status);

/* Wipes and frees a text that may hold secrets. NULL is allowed. */
void zkl_input_file_free(char *text, size_t size);

#endif
