/* dataFileMode=0640: lets the group read what the server keeps in its data directories. */
#ifndef ZKLUA_UV_GROUP_ACCESS_H
#define ZKLUA_UV_GROUP_ACCESS_H

/* Changes the umask of the process so that it no longer removes the group's permission to read
 * files and to enter directories. Call it before anything is created. */
void zkl_group_access_unmask(void);

/* Adds those permissions to `directory`, a dataDir or dataLogDir, and to the server's existing files
 * in it. Leaves other files alone, since they may be keys, and removes no permission. Logs what it
 * changed, and what it could not. */
void zkl_group_access_grant(const char *directory);

#endif
