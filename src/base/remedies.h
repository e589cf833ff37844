/* What to do about an error that a limit of the operating system has caused. */
#ifndef ZKLUA_BASE_REMEDIES_H
#define ZKLUA_BASE_REMEDIES_H

#define ZKL_EMFILE_REMEDY "raise the limit on open files (ulimit -n)"
#define ZKL_ENFILE_REMEDY "raise the system's limit on open files (fs.file-max)"
#define ZKL_EFBIG_REMEDY "raise the limit on the size of files (ulimit -f)"

#endif
