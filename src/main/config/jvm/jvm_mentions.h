/* Finds -Dname=value, and the files that may have more, in the text of a shell script without running
 * it. Comments are skipped. */
#ifndef ZKLUA_MAIN_CONFIG_JVM_MENTIONS_H
#define ZKLUA_MAIN_CONFIG_JVM_MENTIONS_H

#include "zklua/base.h"

enum { ZKL_JVM_MENTION_MAX = 256 }; /* a longer name or value is cut */

enum zkl_jvm_mention {
    ZKL_JVM_PROPERTY,
    ZKL_JVM_CLIENT_PROPERTY, /* in an assignment to CLIENT_JVMFLAGS */
    ZKL_JVM_INCLUDE /* `name` is a sourced file or a file of options, unexpanded; "": too long */
};

typedef void zkl_jvm_mention_fn(void *user, enum zkl_jvm_mention kind, const char *name,
                                const char *value);

/* Returns NULL, or why the text cannot be searched. */
const char *zkl_jvm_mentions(struct zkl_slice text, zkl_jvm_mention_fn *each, void *user);

#endif
