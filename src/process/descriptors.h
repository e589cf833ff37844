/* File descriptors around a fork. */
#ifndef ZKLUA_PROCESS_DESCRIPTORS_H
#define ZKLUA_PROCESS_DESCRIPTORS_H

#include <stdbool.h>

/* Closes `first` and every higher descriptor. */
void zkl_close_from(int first);

/* Closes every descriptor that is not in `kept`. */
void zkl_close_except(const int *kept, int count);

/* Closes the descriptor unless it is -1, and sets it to -1. Preserves errno. */
void zkl_close_once(int *file);

/* Opens a close-on-exec socket pair above the standard descriptors. Sets errno on failure. */
bool zkl_open_pair(int ends[2]);

/* Likewise opens a pipe that holds `size` bytes. Fails if the system does not allow that size. */
bool zkl_open_pipe(int ends[2], int size);

/* Opens /dev/null for each closed standard descriptor, so that no other file gets its number. Reading
 * standard input and writing standard output still fail. Sets errno on failure. */
bool zkl_open_standard_files(void);

#endif
