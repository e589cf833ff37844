/* Closes the file descriptors that a forked process has inherited. */
#ifndef ZKLUA_PROCESS_DESCRIPTORS_H
#define ZKLUA_PROCESS_DESCRIPTORS_H

/* Closes `first` and every higher descriptor. */
void zkl_close_from(int first);

#endif
