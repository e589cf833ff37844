--- The environment variables that zklua reads or sets, for the configuration reference and the man page.
--- tests/tools/configuration_spec.lua checks that none is missing.
local request_max = require "zklua.session.request_max"

---@class tools.Variable
---@field [1] string  its name
---@field [2] string  its description, in lower case and without a final period
---@field default string|nil  default: none

local M = {}

--- The variables that zklua reads. The man page has no titles, and names the `reader` instead.
---@type { title: string, reader: string|nil, rows: tools.Variable[] }[]
M.READ = {
  { title = "Client", rows = {
    { "ZKLUA_SERVER", "servers to connect to if neither `-s` nor the program names any",
      default = "`server` in `rc.lua`, else `local:`" },
    { "ZKLUA_AUTH", "identities that `zklua` authenticates as, one `digest:USER:PASSWORD` per line" },
    { "ZKLUA_ACL", "default ACL of new nodes: `creator`, `read`, `open`, or `scheme:id:perms[,...]`. It applies unless "
      .. "an ACL is given or copied", default = "`acl` in `rc.lua`, else `open`" },
    { "ZKLUA_REQUEST_MAX", "largest request to send, in bytes or as a size such as `8M`",
      default = ("`%d`"):format(request_max.DEFAULT) },
    { "ZKLUA_FOLLOW_CONFIG", "`on` or `off`: keep the server list up to date with `/zookeeper/config`",
      default = "`off`" },
    { "ZKLUA_FAILOVER_DELAY", "seconds, a duration such as `500ms`, or `off`: how long a server may be silent before "
      .. "the client looks for another", default = "a sixth of the session timeout, from 0.4 s to 1 s" },
    { "ZKLUA_MAX_BLOCK", "seconds, or a duration such as `5m`, for which another thread keeps sessions alive while the "
      .. "program is blocked; or `off`", default = "only during a script's shell commands" },
    { "ZKLUA_GRACE", "seconds, a duration such as `500ms`, or `off`: how long before the end of the session's lease a "
      .. "function under a lock gets LOST. With `off`, it gets LOST only when the session ends or the lock's node is "
      .. "deleted. Commands keep their timing", default = "`0`" },
    { "ZKLUA_LEASE_RENEWAL", "`write` or `sync`: how a session renews its lease in an ensemble while work runs under a "
      .. "hold. `sync` adds nothing to the transaction log, but a partitioned Apache ZooKeeper member answers it too",
      default = "`write`" },
    { "ZKLUA_API", "obsolete; a value below 1, or one that is no number, is an error" },
  } },
  { title = "Client TLS", rows = {
    { "ZKLUA_TLS", "`on` or `off`: use TLS for all network servers; any other `ZKLUA_TLS_` variable implies `on`",
      default = "`tls` in `rc.lua`, else `off`" },
    { "ZKLUA_TLS_CA", "file with the trusted CA certificates, or a directory prepared with `openssl rehash`; "
      .. "their revocation lists apply",
      default = "the system trust store" },
    { "ZKLUA_TLS_CERT", "file with the client certificate, for mutual TLS" },
    { "ZKLUA_TLS_KEY", "file with the private key of the client certificate", default = "the certificate file" },
    { "ZKLUA_TLS_PASSWORD", "password of the private key or key store" },
    { "ZKLUA_TLS_CA_PASSWORD", "password of the trust store in `ZKLUA_TLS_CA`", default = "`ZKLUA_TLS_PASSWORD`" },
    { "ZKLUA_TLS_SERVER_NAME", "name that the server's certificate must be valid for", default = "the server's host" },
    { "ZKLUA_TLS_VERIFY", "`off` accepts any server certificate, including an attacker's", default = "`on`" },
    { "ZKLUA_TLS_MIN_VERSION", "lowest TLS version to accept, from `1.0` to `1.3`", default = "`1.2`" },
    { "ZKLUA_TLS_CIPHERS", "cipher suites, in the format of `openssl ciphers`", default = "OpenSSL's" },
  } },
  { title = "Client SASL and Kerberos", rows = {
    { "ZKLUA_SASL", "`on` or `off`: use SASL for all network servers; any other `ZKLUA_SASL_` variable implies `on`",
      default = "`sasl` in `rc.lua`, else `off`" },
    { "ZKLUA_SASL_MECHANISM", "`DIGEST-MD5` or `GSSAPI` (Kerberos)",
      default = "`DIGEST-MD5` with a user, else `GSSAPI`" },
    { "ZKLUA_SASL_USER", "user name for DIGEST-MD5" },
    { "ZKLUA_SASL_PASSWORD", "password for DIGEST-MD5" },
    { "ZKLUA_SASL_KEYTAB", "Kerberos keytab to use instead of the ticket from `kinit`" },
    { "ZKLUA_SASL_PRINCIPAL", "Kerberos principal of the client", default = "the first in the keytab or cache" },
    { "ZKLUA_SASL_TICKETS", "Kerberos credential cache", default = "the user's" },
    { "ZKLUA_SASL_SERVICE", "service name, or full Kerberos principal, of the server", default = "`zookeeper`" },
    { "ZKLUA_SASL_JAAS", "JAAS file to read the credentials from, for each connection; it must not be world-readable" },
    { "ZKLUA_SASL_SECTION", "section of the JAAS file, with `DigestLoginModule`, `Krb5LoginModule`, or Kafka's "
      .. "`PlainLoginModule` or `ScramLoginModule`", default = "`Client`" },
    { "ZKLUA_SASL_REQUIRED", "`off` also accepts a server that does not support SASL", default = "`on`" },
  } },
  { title = "zkServer.sh", reader = "`zkServer.sh`", rows = {
    { "ZOOCFGDIR", "directory with `zoo.cfg`, `zookeeper-env.sh` and `java.env`",
      default = "`../conf` or `../etc/zookeeper` beside the script" },
    { "ZOOCFG", "name of the configuration file in that directory", default = "`zoo.cfg`" },
    { "ZOOBINDIR", "directory of Apache ZooKeeper's scripts, for `preflight`; `zkServer.sh` sets it itself",
      default = "`bin` beside the configuration directory" },
    { "ZOOPIDFILE", "pid file", default = "`zookeeper_server.pid` in `dataDir`" },
    { "ZOO_LOG_DIR", "directory for the log of `start`", default = "`../logs` beside the script, or `dataDir`" },
    { "ZOO_DATADIR_AUTOCREATE_DISABLE", "any non-empty value makes a missing data directory an error" },
    { "JAVA_TOOL_OPTIONS", "JVM options, of which the `-D` properties apply" },
    { "JDK_JAVA_OPTIONS", "JVM options that override `JAVA_TOOL_OPTIONS`" },
    { "SERVER_JVMFLAGS", "JVM options that override `JDK_JAVA_OPTIONS`" },
    { "JVMFLAGS", "JVM options that override `SERVER_JVMFLAGS`" },
    { "_JAVA_OPTIONS", "JVM options that override all others" },
    { "CLIENT_JVMFLAGS", "JVM options that name the client's key store for `status`" },
    { "JAVA_OPTS", "not applied; a ZooKeeper property in it is a warning, or an error if it requires authentication" },
    { "KAFKA_OPTS", "same effect as `JAVA_OPTS`" },
  } },
  { title = "Container image", reader = "the container image", rows = {
    { "ZOO_MY_ID", "the server id, unless the file `myid` exists", default = "`1`" },
    { "ZKLUA_ID_FROM_NAME", "name of a StatefulSet's pod, whose ordinal plus one is the server id; the server does "
      .. "not start if `myid` has another id" },
    { "ZOO_SERVERS", "the `server.N` entries, separated by spaces", default = "`server.1=localhost:2888:3888;2181`" },
    { "ZOO_PORT", "sets `clientPort`, if no entry has a client port", default = "`2181`" },
    { "ZOO_TICK_TIME", "sets `tickTime`", default = "`2000`" },
    { "ZOO_INIT_LIMIT", "sets `initLimit`", default = "`5`" },
    { "ZOO_SYNC_LIMIT", "sets `syncLimit`", default = "`2`" },
    { "ZOO_MAX_CLIENT_CNXNS", "sets `maxClientCnxns`", default = "`60`" },
    { "ZOO_STANDALONE_ENABLED", "sets `standaloneEnabled`", default = "`true`" },
    { "ZOO_ADMINSERVER_ENABLED", "sets `admin.enableServer`", default = "none; `true` in `zklua:compat`" },
    { "ZOO_AUTOPURGE_PURGEINTERVAL", "sets `autopurge.purgeInterval`", default = "`1`; `0` in `zklua:compat`" },
    { "ZKLUA_IMAGE", "`compat`, which `zklua:compat` sets, selects that image's defaults for the two variables above" },
    { "ZOO_AUTOPURGE_SNAPRETAINCOUNT", "sets `autopurge.snapRetainCount`", default = "`3`" },
    { "ZOO_4LW_COMMANDS_WHITELIST", "sets `4lw.commands.whitelist`", default = "`srvr`" },
    { "ZOO_DATA_DIR", "sets `dataDir`", default = "`/data`" },
    { "ZOO_DATA_LOG_DIR", "sets `dataLogDir`", default = "`/datalog`" },
    { "ZOO_CONF_DIR", "directory of `zoo.cfg`", default = "`/conf`" },
    { "ZOO_CFG_EXTRA", "more settings for the generated `zoo.cfg`, separated by spaces; they override the other "
      .. "variables" },
  } },
  { title = "Standard variables", rows = {
    { "HOME", "home directory, the base of the next two defaults" },
    { "XDG_CONFIG_HOME", "directory that contains `zklua/rc.lua`", default = "`~/.config`" },
    { "XDG_STATE_HOME", "directory with the console's `zklua/history` and, except for root, the server's `zklua/data`",
      default = "`~/.local/state`" },
    { "PATH", "searched for `bash`, and by `preflight` for `zkServer.sh`" },
    { "LD_PRELOAD", "if set, the guard process of `zk.run` keeps its copy of the program's memory" },
    { "TMPDIR", "directory for temporary files", default = "`/tmp`" },
    { "VISUAL", "editor that `edit` opens", default = "`EDITOR`" },
    { "EDITOR", "editor that `edit` opens if `VISUAL` is not set", default = "`vi`" },
    { "PAGER", "pager for output that is longer than the terminal; empty or `cat` disables it", default = "`less`" },
    { "LESS", "options passed to `less`", default = "`FRX`" },
    { "NO_COLOR", "any non-empty value disables colours; they are only used on a terminal" },
    { "TERM", "terminal type; `dumb` or unset disables colours and the pager" },
    { "COLUMNS", "terminal width, if the terminal does not report it", default = "`80`" },
    { "LINES", "terminal height, if the terminal does not report it", default = "`24`" },
    { "DISPLAY", "if set, `zklua page` opens the web UI in a browser" },
    { "WAYLAND_DISPLAY", "same effect as `DISPLAY`" },
    { "SSH_CONNECTION", "if set, `zklua page` prints how to forward its port over SSH" },
    { "NOTIFY_SOCKET", "set by systemd: the socket to which `zklua server` reports readiness" },
    { "CREDENTIALS_DIRECTORY", "set by systemd: if it has the file `password`, `zklua server` refuses `--open`" },
    { "SYSTEMD_EXEC_PID", "set by systemd: if it names another process, `zklua server` accepts data in a "
      .. "private `/tmp`, unless its zoo.cfg is outside it. If unset, the same holds if the parent process "
      .. "shares that `/tmp`" },
  } },
}

--- The variables that zklua sets for the commands that it runs.
---@type tools.Variable[]
M.SET = {
  { "ZKLUA_TOKEN_DECIMAL", "the fencing token in decimal, for a command that runs under a lock" },
  { "ZKLUA_TOKEN", "the same token in hexadecimal, with the prefix `0x`" },
  { "ZKLUA_HOLDER", "the lock holder's id, as other clients see it" },
  { "ZKLUA_PATH", "the path of the node, for a command run by `watch`, or for a queue item or a task" },
  { "ZKLUA_ATTEMPT", "the attempt number, from 1, for a task's command, and in `queue take` with `--tries` or "
    .. "`--backoff`" },
  { "ZKLUA_VERSION", "the version of the node's data, for a command run by `watch`; empty if the node does not exist" },
  { "ZKLUA_FILE", "the temporary file with the new content, for the check of `watch --output`" },
  { "ZKLUA_TASK", "the name of the task, for a command run by `task work` or `tasks:work`" },
  { "ZKLUA_NGINX_*",
    "internal markers in nginx workers, to detect `lua_code_cache off` and a `cache_file` used twice" },
}

return M
