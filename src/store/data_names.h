/* The names that a server and its launcher use directly in a dataDir or dataLogDir. */
#ifndef ZKLUA_STORE_DATA_NAMES_H
#define ZKLUA_STORE_DATA_NAMES_H

#define ZKL_SECRET_NAME "zklua.secret"
#define ZKL_AUTH_RECORD_NAME "zklua.auth"
#define ZKL_REPLACED_NAME "zklua.replaced"
#define ZKL_TRUNCATED_NAME "zklua.truncated"
#define ZKL_INITIALIZE_NAME "initialize"
#define ZKL_AUDIT_NAME "zookeeper_audit.log"
#define ZKL_PID_NAME "zookeeper_server.pid"
#define ZKL_SERVER_LOG_NAME "zookeeper.log"

/* All of them, as patterns for fnmatch. Add each new name here: with dataFileMode=0640, a start gives
 * the group read access to these. The last is the log of zkServer.sh, if ZOO_LOG_DIR leads there. */
#define ZKL_DATA_NAME_PATTERNS                                                                     \
    "version-2", "myid", ZKL_SECRET_NAME, ZKL_AUTH_RECORD_NAME, ZKL_REPLACED_NAME,                 \
        ZKL_TRUNCATED_NAME, ZKL_INITIALIZE_NAME, ZKL_AUDIT_NAME, (ZKL_AUDIT_NAME ".[0-9]"),        \
        ZKL_PID_NAME, ZKL_SERVER_LOG_NAME, "zookeeper-*-server-*.out"

#endif
