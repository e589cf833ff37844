---@meta zklua.core
--- The Lua binding of the C core, on which the drivers and the client library are built. Applications use `zklua`
--- instead. No function here waits, yields or calls Lua.
---
--- Times are seconds on the `core.now()` clock. An argument of the wrong type raises an error at level 1.
local core = {}

core._VERSION = "" ---@type string

--- Returns seconds on a monotonic clock that includes time in suspend (CLOCK_BOOTTIME).
---@return number
function core.now() end

--- Returns `tasks[coroutine.running()]` and `core.now()`; or nothing, if the caller cannot yield or `path` is not a
--- string. One call is cheaper than the four that it replaces.
---@param tasks table<thread, table>
---@param path any
---@return table|nil task
---@return number|nil now
function core.begin_call(tasks, path) end
---@return integer
function core.pid() end
---@return string
function core.hostname() end
--- Reads and discards data from a socket until the peer closes it, blocking for at most `seconds`. Returns whether the
--- peer closed it. Without this, closing the socket could reset the connection before the peer has read the last data.
--- Use it only just before the process exits, because it blocks the event loop.
---@param socket integer  a file descriptor
---@param seconds number
---@return boolean
function core.drain(socket, seconds) end
--- Makes a write to a connection that the peer has closed fail with EPIPE instead of killing the process with SIGPIPE.
--- Has no effect if the process already handles or ignores the signal. Child programs get the default action again.
---@param undo boolean|nil  restore the default action instead, unless the process has set another since
---@return boolean|nil has_changed
function core.survive_broken_pipes(undo) end
--- Writes whole lines to standard error without blocking: see src/host/stderr_queue.h. Returns false, and writes
--- nothing, unless `file` is Lua's own object for standard error.
---@param file any
---@param text string
---@return boolean
function core.write_stderr(file, text) end
--- Until `leave_ctrl_c`, redirects the next SIGINT from the handler of lua5.4 or luajit to a file descriptor, which
--- becomes readable. Returns that descriptor. Returns nil if the process has another handler or none, and after the
--- first SIGINT.
---@return integer|nil
function core.catch_ctrl_c() end
--- Returns whether that SIGINT has arrived. It is false again once the lua5.4 or luajit console reads its next line.
---@return boolean
function core.ctrl_c_came() end
--- Restores the SIGINT handler. Call it only after `catch_ctrl_c` has returned a descriptor.
function core.leave_ctrl_c() end
--- Returns whether an open directory is owned by this user and inaccessible to all others, so that no other user can
--- have created its contents.
---@param directory integer  a file descriptor
---@return boolean
function core.is_trusted(directory) end
--- Locks an open file with flock until every copy of the descriptor is closed, including copies in other processes.
--- Returns false if the file is already locked, and nil if it cannot be locked.
---@param file integer  a file descriptor
---@return boolean|nil
function core.lock(file) end

--- A file that is being written. It is discarded after a failure.
---@class zklua.core.OutputFile
---@field write fun(self, bytes: string): integer|nil, string|nil  returns the bytes written, fewer if a FIFO is full
--- closes it and replaces a regular file, or with `atomic` the file `name` instead; true may have a warning
---@field commit fun(self, name: string|nil): true|nil, string|nil
---@field discard fun(self)  closes it; a regular file keeps its old content

--- Opens a file for writing, preserving its links, type, mode and owner; see src/lua/output_file.c.
---@param name string
---@param atomic boolean|nil  fail unless a rename can replace the file and keep its owner
---@param is_shared boolean|nil  a new file follows the umask, instead of getting mode 0600
---@return zklua.core.OutputFile|nil, string|nil problem, boolean|nil later  true: a fifo has no reader yet
function core.output_file(name, atomic, is_shared) end
--- Creates the context that TLS connections share (see src/include/zklua/tls.h), or returns nil and the reason.
--- Options: server (true for the server side), verify ("required", "wanted", "unchecked"), ca, ca_password, cert, key,
--- password, ciphers, min_version (12).
---@param options table
---@return zklua.core.TlsContext|nil, string|nil problem
function core.tls(options) end
--- Creates one side of a SASL authentication (see src/include/zklua/sasl.h), or returns nil and the reason. Options:
--- server (true for the server side), mechanism ("DIGEST-MD5", "GSSAPI"), service, user, password, host, principal,
--- keytab, tickets. Alternatively, jaas and section name a JAAS file and the section that has these settings.
---@param options table
---@return zklua.core.Sasl|nil, string|nil problem
function core.sasl(options) end
--- Returns whether a file with secrets is protected from other users. If not, also returns advice on how to fix that.
---@param file string
---@return boolean, string|nil problem
function core.is_private(file) end
--- Reads a whole file, which may be a pipe: see src/host/input_file.h. It blocks the event loop.
---@param file string
---@param size_max integer  bytes; a larger file is an error
---@return string|nil, string|nil reason
function core.read_input(file, size_max) end
--- The same as Lua's coroutine.isyieldable, which nginx removes.
---@return boolean
function core.isyieldable() end
--- Returns `count` random bytes from the system, as 2 * `count` hexadecimal digits.
---@param count integer
---@return string
function core.random_hex(count) end
--- Returns the number of forks between the process that first loaded the module and this one. A client that was created
--- at a different number belongs to a parent process.
---@return integer
function core.forks() end
--- Identifies the line that the function at `level` runs, and its callers.
---@param level integer  as for `debug.getinfo`
---@return integer site  a hash of that line and those of four callers
---@return integer line
---@return integer callers  a hash of the callers' lines
---@return integer outer  what `callers` would be one level up
function core.call_site(level) end
--- In every child forked from now on, replaces this socket by one that never becomes readable. The
--- registration ends when the socket is closed.
---@param fd integer
function core.isolate_socket(fd) end
--- In every child that this thread forks from now on, gives luv's loop its own epoll instance and signal pipe.
--- Does nothing if luv does not export `luv_loop` and `uv_loop_fork`.
---@param of_luv function  any luv function, used to locate luv's shared library
function core.isolate_loop(of_luv) end

--- A lease that binds a child process. Times are seconds on the scheduler's clock.
---@class zklua.core.ChildLease
---@field core zklua.core.Client  of its session; closing it kills the child first, if there is a deadline
---@field ends number  0: the session has ended; math.huge: it cannot expire
---@field stop_margin number|nil  how long before `ends` SIGTERM is due; nil: there is no deadline
---@field kill_margin number|nil  the same for SIGKILL
---@field is_over boolean  it no longer binds the child

---@class zklua.core.GuardState
---@field code integer|nil  set with `signal` when the child has exited
---@field signal integer|nil
---@field had_sigterm boolean|nil  with `code`: the child's whole process group or service got SIGTERM while it ran
---@field lapsed integer|nil  the index of the lease for whose deadline the processes were signalled
---@field refused string|nil  the id and name of a process that the guard may not signal
---@field leftovers integer|nil  with `ended`: the number of processes that were stopped because the child failed
---@field first_leftover string|nil  the id and name of one of them; it may contain control characters
---@field ended "finished"|"killed"|nil  how the guard has exited

--- The guard process of a child: see src/process/run_guard.h. In a forked program, its methods do nothing.
---@class zklua.core.Guard
---@field state fun(self: zklua.core.Guard): zklua.core.GuardState  call it when `control` is readable
---@field set_leases fun(self: zklua.core.Guard, leases: zklua.core.ChildLease[])  new values of the same leases
---@field stop fun(self: zklua.core.Guard, patience: number|nil)  stops the child and its descendants; while the
---  child lives, SIGKILL comes `patience` seconds later than usual
---@field signal fun(self: zklua.core.Guard, signal: integer)  signals the child alone
---@field complete fun(self: zklua.core.Guard)  lets the descendants of a child that has exited run on
---@field close fun(self: zklua.core.Guard)  also closes `control`

---@class zklua.core.SpawnOptions
---@field stdin any  whether the child gets an input
---@field capture_stdout boolean
---@field capture_stderr boolean
---@field cwd string|nil
---@field kill_after number  seconds from SIGTERM to SIGKILL
---@field keep_daemons boolean|nil  the descendants of a bound child that fails are left running

--- Starts a child under a guard. Returns the guard and descriptors, which are -1 if not asked for; or nil and errno.
---@param options zklua.core.SpawnOptions
---@param argv string[]
---@param environment string[]|nil  of the form NAME=VALUE
---@param leases zklua.core.ChildLease[]
---@return zklua.core.Guard|nil guard, integer control, integer stdin, integer stdout, integer stderr
function core.spawn(options, argv, environment, leases) end
--- Returns nil while the caller has to wait, then up to 64 different addresses, sorted, with the system's preferred
--- family first. Last known addresses are followed by the state of the lookup, and by true once for each outage.
---@alias zklua.LookupResult fun(session: zklua.core.Client|nil): string[]|nil, "slow"|"failed"|nil, boolean|nil

--- Starts a lookup of a host name on a thread that does not delay the exit of the process.
---@param name string
---@param kind "plain"|"server"|"prefetch"|nil  the last two share lookups and last known addresses: see lookup.h
---@return zklua.LookupResult|nil result  nil if no thread can be started
function core.lookup(name, kind) end

--- Returns an object that reads or replaces a file once, on a thread that does not delay the exit of the process.
---@param path string
---@param limit integer  bytes that the file may have
---@return zklua.core.PrivateFile
function core.private_file(path, limit) end

---@class zklua.core.PrivateFile
local PrivateFile = {}
--- Starts to read. Fails unless it is a regular file of this user or of root that is not world-writable.
function PrivateFile:read() end
--- Appends to the content for `write`, in memory.
---@param bytes string
---@return boolean ok  after false, `write` fails
function PrivateFile:add(bytes) end
--- Starts to write PATH.tmp with mode 0600, to fsync it and to rename it. Only a regular file is replaced.
function PrivateFile:write() end
---@return string|false|nil content  nil while the thread runs; "" after a write; false after a failure
---@return string|nil reason
---@return "ENOENT"|"EACCES"|"EFBIG"|nil code
function PrivateFile:result() end
--- Frees the memory once the thread has finished.
function PrivateFile:close() end

--- Returns a copy of this module for a simulated system. Its clock stays at 0 until set_time advances it, and the
--- clients and servers that it creates use only that clock. Its random numbers (core.random_hex, back-off, passwords,
--- hash table order) are derived from the seed. It has no `drain`.
---@param options { seed: integer, hostname: string, pid: integer|nil }
---@return table core  also has set_time(now, wall), which sets both clocks in seconds; `now` never decreases
function core.simulate(options) end

--- Returns nil if the path is valid, or the reason without a full stop ("must start with '/'").
---@param path string
---@param sequential boolean|nil  true if the server will append a sequence number
---@return string|nil
function core.check_path(path, sequential) end
--- Returns the text as a quoted JSON string, or nil if it is not valid UTF-8.
---@param text string
---@return string|nil
function core.quote(text) end
---@param bytes string
---@return string
function core.encode_base64(bytes) end
--- Returns the bytes, or nil if the text is not base64. White space is ignored.
---@param text string
---@return string|nil
function core.decode_base64(text) end
--- Returns the content of a text file, or its beginning, without a UTF-8 byte-order mark. Returns nil and a message
--- if it has the mark of UTF-16 or UTF-32, or a NUL in its first two bytes.
---@param bytes string
---@return string|nil, string|nil
function core.saved_text(bytes) end
--- Describes the first invisible character, as in "ends with a space (U+0020)"; nil if there is none.
---@param text string
---@param separators string|nil  a space counts beside these and at either end; nil: spaces, tabs and line feeds are fine
---@return string|nil
function core.invisible(text, separators) end
--- Parses Java properties, the syntax of zoo.cfg. Never fails; the last value of a key takes precedence.
---@param text string
---@return table<string, string>
function core.parse_properties(text) end
--- Returns the value of a setting with "***" in place of a misplaced password: see src/host/password_text.h.
---@param value string
---@param is_file boolean|nil  the value should name an existing file
---@return string
function core.redact(value, is_file) end
--- Returns the spelling of a non-ASCII path that holds data, or nil and a message if two do.
---@param text string  the zoo.cfg
---@param key string
---@param path string  the value of `key`
---@param cwd string|nil  the server's working directory; default: that of this process
---@return string|nil, string|nil
function core.path_spelling(text, key, path, cwd) end
--- Splits the value of a `server.N` entry. A missing part is "". Hosts keep their brackets. `client` is the whole
--- address for plaintext clients; `secure_host` and `secure_port` are for TLS clients.
---@param value string
---@return { host: string, quorum_port: string, observer: boolean, client: string, client_host: string,
---  client_port: string, secure_host: string, secure_port: string }
function core.split_member_line(value) end
--- Parses the `group.N` and `weight.N` entries of a member list or a zoo.cfg. Never fails; other lines are ignored.
---@param text string
---@return table<string, { group: string, weight: integer }> votes  of the servers that are in a group, by ID
---@return string[] entries  "KEY=VALUE" for each of those entries, in order, even if the value is invalid
function core.parse_groups(text) end
--- Returns the number of voters in a quorum; false if groups and weights decide, or there are more than 254 voters.
---@param members { observer: boolean|nil, group: string|nil }[]
---@return integer|false
function core.majority(members) end
--- Whether the voters among `ids` are a quorum, by the server's rule. Always false with more than 254 voters.
---@param members { id: string, observer: boolean|nil, group: string|nil, weight: integer|nil }[]
---@param ids table<string, boolean>
---@return boolean
function core.is_quorum(members, ids) end
--- Returns the entries of the member list that a `reconfig` request asks for, in no order; nil if the request cannot be
--- parsed. Their addresses and groups are not checked, because servers differ in what they accept. The second result
--- is the error code, if any, of a zklua leader that allows one voter.
---@param text string  the active list
---@param joining string|nil
---@param leaving string|nil
---@param members string|nil
---@return string|nil, string|nil
function core.predict_reconfig(text, joining, leaving, members) end
---@param name string
---@return string|nil prefix, number|nil sequence  nil: no sequence number at the end
function core.split_sequence(name) end

--- Returns the seconds in a duration such as "250ms", "1d 12h" or "5 minutes", or nothing if `text` is invalid.
---@param text string
---@param bare_seconds number  the unit, in seconds, of a number without one; 0 requires a unit except for zero
---@return number|nil
function core.parse_duration(text, bare_seconds) end
--- Formats a zxid, such as "0x100000002". A number above 2^53 raises an error.
---@param zxid number
---@return string
function core.format_zxid(zxid) end
--- Returns the reasons why an ensemble member may not be serving: the text with which each begins in replies to
--- four-letter commands, and its wording in the server log.
---@return { reply: string, log: string }[]
function core.member_reasons() end
--- Returns the ACL ID for the digest scheme: "user:" .. base64(hash("user:password")). Returns nil and a message for
--- an unsupported algorithm.
---@param user string
---@param password string
---@param algorithm string|nil  default "SHA1"
---@return string|nil, string|nil
function core.digest_id(user, password, algorithm) end
--- Returns a factory for an embedded library module, or nothing if there is no such module. The factory takes a table
--- of globals and returns the module's main function. Only available in the zklua executable.
---@type nil|fun(name: string): function|nil
core.library = nil
--- Hashes its three arguments to an integer below 2^53. Simulations use it for random numbers and for the hash of a
--- run.
---@param seed integer
---@param text string
---@param number integer
---@return number
function core.mix(seed, text, number) end
--- Returns the columns and rows of a terminal (0 if unknown), or nil if the file is not a terminal.
---@param file integer  a file descriptor
---@return integer|nil columns, integer|nil rows
function core.terminal_size(file) end
--- Decompresses gzip data. Returns nil if the data is corrupt or the result exceeds `limit` bytes.
---@param packed string
---@param limit integer
---@return string|nil
function core.gunzip(packed, limit) end
--- Encodes an ACL for the calls below, or returns nil and a message if an entry is invalid. `perms` is a bit mask, or
--- letters from "rwcda".
---@param list { perms: integer|string, scheme: string, id: string }[]
---@return string|nil encoded, string|nil message
function core.acl(list) end
--- All codes that a reply can have, including zklua's own: codes.NONODE == -101.
core.codes = {} ---@type table<string, integer>
--- The metatable of every stat. It is initially empty, and controls how `print` shows a stat.
core.stat = {} ---@type table

---@class zklua.core.Options
---@field endpoints string[]        "host:port"
---@field chroot string|nil
---@field session_timeout number    seconds
---@field readonly boolean|nil
---@field session { id: string, password: string }|nil  password: 32 hexadecimal digits
---@field seed integer|nil          for tests; random otherwise
---@field failover_delay number|false|nil  seconds; false: off
---@field trusts_sync boolean|nil   pings and sync renew the work lease in an ensemble too
---@field reply_max integer|nil     bytes
---@field request_max integer|nil   bytes
---@field pending_max integer|nil
---@field allocation_limit integer|nil  for tests: the n-th allocation and all later ones fail

--- Node metadata: zxids, times in milliseconds, versions and counts. `null` is present, and true, only if null data was
--- read as "".
---@class zklua.Stat
---@field czxid integer
---@field mzxid integer
---@field pzxid integer
---@field ctime integer
---@field mtime integer
---@field version integer
---@field cversion integer
---@field aversion integer
---@field ephemeral_owner string|nil  "0x..." of the session; nil for a node that is not ephemeral
---@field data_length integer
---@field children_count integer
---@field null boolean|nil

--- Creates a client. Raises an error if memory runs out.
---@param options zklua.core.Options
---@return zklua.core.Client
function core.client(options) end

--- Selects names of a listing; all given conditions must hold. A name's number and stem (what precedes the number) are
--- those of `split_sequence`. A name without a number fails `words`, `stems`, `from` and `below`.
---@class zklua.core.Filter
---@field prefix string|nil  the name starts with it
---@field containing string|nil  the name contains it
---@field lacking string|nil  the name does not contain it
---@field words string[]|nil  the stem ends with one of these (at most 8), or is one of `stems`
---@field stems string[]|nil  the stem is one of these (at most 8), or ends with one of `words`
---@field from number|nil  the number is at least this
---@field below number|nil  the number is less than this
---@field others boolean|nil  selects the names that fail the conditions

--- The names of a node's children in one block of memory. Each method scans it once.
---@class zklua.core.Listing
local listing = {}

---@param filter zklua.core.Filter|nil
---@return integer
function listing:count(filter) end
---@param name string
---@return boolean
function listing:contains(name) end
---@param position integer  from 1, in the server's order
---@return string|nil name  nil after the last one
function listing:name(position) end
---@param filter zklua.core.Filter|nil
---@return string[] names  in no order
function listing:names(filter) end
---@param filter zklua.core.Filter|nil
---@return table<integer, true> numbers  of the names that have one
function listing:numbers(filter) end
--- Returns up to `count` names with the lowest numbers, in ascending order. Names without a number are skipped.
---@param count integer
---@param filter zklua.core.Filter|nil
---@return string[] names, integer[] numbers
function listing:lowest(count, filter) end
--- As `lowest`, for the highest numbers, in descending order.
---@param count integer
---@param filter zklua.core.Filter|nil
---@return string[] names, integer[] numbers
function listing:highest(count, filter) end
--- Lets a later reply reuse the listing's memory, which spares the garbage collector. Optional. The listing must not be
--- used afterwards.
function listing:release() end
--- Returns the first and the last name in byte order, of those that are also in `within` and are not keys of `except`.
---@param within zklua.core.Listing
---@param except table<string, boolean>
---@return string|nil first, string|nil last
function listing:bounds(within, except) end
--- Returns the distinct stems of a queue's items, each without its due time (`|HEX|`), and whether any had one.
---@return table<string, true> stems, boolean has_times
function listing:item_stems() end
--- Returns the first `count` items that are due, by rank and then by number, and every name that it cannot order:
--- those whose stem has no rank or is malformed, and those without a number or with one from an exhausted counter.
---@param count integer
---@param ranks table<string, integer>  by the stems of `item_stems`; from 0
---@param now number  milliseconds since 1970
---@param horizon number|nil  the latest due time in `delayed`; default: `now`
---@return string[] irregular  in no order
---@return string[] first  in order
---@return integer[] keys  of `first`: rank * 2147483647 + number
---@return number|nil due  the earliest due time after `horizon`
---@return (fun(): string?, number?)|nil delayed  iterates over the names and due times after `now`, earliest first
function listing:first_items(count, ranks, now, horizon) end

--- A client session. In a forked child, every method of the parent's clients raises an error. Garbage collection frees
--- a client without sending anything.
---@class zklua.core.Client
local client = {}

-- Links (connections). Each call passes the current time to the core; the results are those of zklua/client.h. These
-- methods, event, tick, close and set_endpoints are for the driver. They raise an error in a finalizer (__gc) that runs
-- during event or output. A finalizer may submit, cancel and unwatch.
---@param link integer
function client:connected(link) end
---@param link integer
function client:disconnected(link) end
---@param link integer
---@param bytes string
---@return boolean ok  false if memory ran out; close the link
function client:feed(link, bytes) end
--- Sends the next SASL token to the server. Returns false if the token is too long or memory ran out.
---@param link integer
---@param token string
---@return boolean
function client:login(link, token) end
---@param link integer
function client:logged_in(link) end
---@param link integer
function client:login_failed(link) end
--- Adapts the client to its server; see src/client/adapt.h. A `create` that was sent without create2 is answered
--- with the path and a zxid in place of the stat.
---@param probing boolean  send no requests yet
---@param single_link boolean  the session expires with its connection
---@param opcodes integer[]  that the server lacks
function client:adapt(probing, single_link, opcodes) end
--- Returns the opcode that a server has rejected as unknown since the last call, if any.
---@return integer|nil
function client:unknown_op() end
--- Starts the thread that keeps the session alive while the client is not driven (src/lua/keepalive.h). It ends with
--- the session. Returns false if there is no memory, descriptor or thread.
---@param max_block number  seconds; with 0, the thread serves only shell commands
---@param access table  the options of `core.sasl`; `optional` if a server without SASL will do; `server_name` for TLS;
---  `rotation` of session/server_list.lua
---@param context userdata|nil  from `core.tls`; the thread takes it over, and it cannot be used any more
---@return boolean
function client:keep_alive(max_block, access, context) end
--- Tells that thread that the loop turns. Returns true while a link that the thread has superseded may still have
--- replies: poll, and call it again. A program that does not call it for `gap` seconds is blocked.
---@return boolean is_draining, number gap
function client:check_in() end
--- Tells that thread that no call blocks now. Returns what has happened since the last time, if anything.
---@return "blocked"|"tried"|"taken"|nil absence  see `enum zkl_absence`
function client:progress() end
--- Tells a thread without `max_block` whether it has to keep the session during shell commands.
---@param has_hold boolean
function client:set_has_hold(has_hold) end
--- Returns whether a single call has outlasted `max_block` since the last time; true without a thread.
---@return boolean
function client:overran() end
--- Tells that thread, if there is one, whether session/renewal.lua renews the lease.
---@param margin number|false  as for `lease`, or false if it does not
function client:set_renewing(margin) end
--- Returns why that thread last had no connection, if it has had none since.
---@return string|nil
function client:keepalive_trouble() end
--- Returns the next bytes to write and marks them as sent, or nil if there are none.
---@param link integer
---@return string|nil bytes
function client:output(link) end

--- Removes and returns the next event, in one of these forms:
---   nil
---   "connect", link, endpoint (1-based), not_before, true if the link is a failover probe
---   "disconnect", link, reason, detail|nil
---   "state", state, reason, detail|nil
---   "reply", xid, code|nil, a, b   nil code is success; a, b by operation:
---       create: path, stat             get, reconfig: data, stat
---       set, set_acl, exists: stat     children: names (unsorted), stat
---       acl: list, stat                names, ephemerals: names
---       count: number                  sync: path
---       whoami: list of { scheme=, user= }
---       multi: results, index of the first failure or nil. A result is
---         { op="create", path=, stat= }, { op="get", data=, stat= }, { op="children", children= },
---         { op="set", stat= }, { op="delete" }, { op="check" }, or { op="error", code= }
---       others: nothing
---   "watch", type, path, kinds (bits), zxid|nil
---   "login", link, round (0: the first), token|nil   the server's token; call `login`, `logged_in` or `login_failed`
---   "end"
--- state: "connecting" "connected" "readonly" "disconnected" "expired" "authfailed" "closed".
--- type: "created" "deleted" "changed" "children" "gap". reason: "driver" "timeout" "refused"
--- "protocol" "nomem" "expired" "expired_here" "auth" "rebalance" "close" "none".
--- code: ZooKeeper's name or TIMEOUT CANCELLED NOTCONNECTED CLOSED; "ERROR(-126)" for an
--- unknown number. Null data is "" with stat.null = true.
--- If memory runs out, it raises an error and does not remove the event. Numbers above 2^53 (zxids after two million
--- elections) are exact on Lua 5.4. LuaJIT cannot represent them: the first one closes the session and raises an error
--- without removing the event, and later replies that contain one have the code LIMIT.
---@return string|nil kind
function client:event() end

--- Removes up to 256 successful replies from the front of the events, for as long as `pending[xid]` is a table whose
--- `code` is "pending". Sets that table's `code` to false and its `a` and `b` as `event` would return them, and moves
--- it from `pending` to `takers`, starting at index 1. Any other event, or a reply that cannot be converted, is left
--- for `event`.
---@param pending table<integer, table>
---@param takers table[]
---@return integer count
function client:deliver(pending, takers) end

--- Returns the time at which `tick` is next due, or nil if it is not.
---@return number|nil
function client:deadline() end
function client:tick() end
--- From now on, each request that would write returns nil, "READONLY".
function client:reject_writes() end

-- Requests. All return xid, or nil, CODE: "ARGUMENT" "LIMIT" "NOTCONNECTED" (fail_fast)
-- "CLOSED" "SESSIONEXPIRED" "AUTHFAILED" (ended) "NOMEM" "READONLY". The last two parameters of each
-- are `deadline` (seconds, nil = never) and `fail_fast`.

--- mode: 0..6 as in ZooKeeper (4 container, 5 and 6 with `ttl` in milliseconds); acl: encoded,
--- nil = open; data nil = null.
function client:create(path, data, acl, mode, ttl, deadline, fail_fast) end
function client:delete(path, version, deadline, fail_fast) end
function client:set(path, data, version, deadline, fail_fast) end
function client:get(path, watch, deadline, fail_fast) end
function client:exists(path, watch, deadline, fail_fast) end
function client:children(path, watch, deadline, fail_fast) end
--- As `children`, but the reply has a zklua.core.Listing in place of the names.
function client:listing(path, watch, deadline, fail_fast) end
--- Lists the names of the children, without a stat.
function client:names(path, deadline, fail_fast) end
function client:get_acl(path, deadline, fail_fast) end
--- Reads the children names[from] to names[to] of `parent`, at most 1,000. It sends a get for each (an exists if `data`
--- is false), preceded by a get_acl if `acl` is true. The root is its own child "". At most 64 such calls can be in
--- flight; more fail with LIMIT.
---
--- One reply covers all the nodes. Its first value is a flat list with 15 values per node: code (false on success),
--- data, whether the data is null, the ACL as core.acl encodes it, ephemeral owner, version, children_count, cversion,
--- data_length, mtime, ctime, czxid, mzxid, pzxid, aversion. Missing values are false or nil. The list is shorter if
--- not all requests could be sent. The second value is { count =, bytes =, largest = } for the data sizes. Its array
--- part has the indexes of the nodes that have children or could not be read as requested.
function client:nodes(parent, names, from, to, data, acl, deadline, fail_fast) end
function client:set_acl(path, acl, version, deadline, fail_fast) end
function client:sync(path, deadline, fail_fast) end
function client:count(path, deadline, fail_fast) end
function client:ephemerals(path, deadline, fail_fast) end
function client:whoami(deadline, fail_fast) end
function client:add_watch(path, recursive, deadline, fail_fast) end
function client:add_auth(scheme, credential, deadline, fail_fast) end
function client:config(watch, deadline, fail_fast) end
function client:reconfig(joining, leaving, members, config_id, deadline, fail_fast) end
--- operations: { "create", path, data, acl, mode, ttl } { "set", path, data, version }
--- { "delete", path, version } { "check", path, version }. An invalid operation raises an error with its index.
--- quiet: omit the results; the reply is nil and the index of the first failure.
--- create2: send create2, which only zklua's own server may get. The result of a plain create has `zxid`, not `stat`.
function client:multi(operations, deadline, fail_fast, quiet, create2) end
--- operations: { "get", path } { "children", path }
--- listings: the result of "children" is { listing = zklua.core.Listing }.
function client:multi_read(operations, deadline, fail_fast, listings) end

---@param xid integer
function client:cancel(xid) end
--- Says that the caller recovers from CONNECTIONLOSS of this write, so that failover need not wait longer for it.
---@param xid integer
function client:repeatable(xid) end
--- kind: 1 data, 2 exist, 4 child, 8 persistent, 16 recursive
function client:unwatch(path, kind) end
---@param timeout number  seconds
function client:close(timeout) end
---@param endpoints string[]
---@param stays boolean|nil  leave the present server only if it is not in the list, and not to balance the load
function client:set_endpoints(endpoints, stays) end

--- state, session id "0x..." or nil, password (hexadecimal), timeout (seconds), last_zxid,
--- valid_until (seconds), endpoint (1-based), pending, watches, memory (bytes held in C)
---@return table
function client:info() end
--- Returns whether the local clock guarantees that the session has not expired: now < valid_until. Cheap.
---@return boolean
function client:valid() end

--- How to keep the work lease: see `struct zkl_lease_plan` in src/client/lease.h. All fields are in seconds.
---@class zklua.core.LeasePlan
---@field ends number
---@field renewed number
---@field due number
---@field send_at number|nil
---@field timeout number
---@field lag number
---@field interval number
---@field margin_max number

--- Returns the end of the work lease, and whether work should wait for a renewal. Cheap.
---@param margin number  seconds before that end at which the work stops
---@return number ends, boolean is_stale
function client:lease(margin) end
---@param margin number  as for `lease`
---@return zklua.core.LeasePlan
function client:lease_plan(margin) end
--- Sends a request that renews the work lease.
---@param margin number|nil  as for `lease`; until it is answered, the client hurries to reconnect before that time
---@return integer|nil xid, string|nil code
function client:renew(margin) end
--- Returns the number of requests in flight. Cheap.
---@return integer
function client:pending() end
--- Counters and latency: { bytes_in=, bytes_out=, frames_in=, frames_out=, attempts=, attaches=,
--- pending=, operations = { get = { count=, errors=, sum= (seconds), histogram = { [i] = count }
--- } } }; histogram[i] counts replies that took less than 2^i microseconds and not less than half
--- of that. i is 0 to 31, the last bucket includes all slower replies, and empty buckets are omitted.
---@return table
function client:metrics() end

--- Options of a server without a disk. Writes are committed immediately and lost with the server, unless the driver
--- keeps a transaction log (`log`).
---@class zklua.core.ServerOptions
---@field tick_time number|nil  seconds; default 3
---@field session_timeout_min number|nil  seconds; default two ticks
---@field session_timeout_max number|nil  seconds; default twenty ticks
---@field ignores_digests boolean|nil  digests in a data directory are not verified
---@field sessions_keep boolean|nil  sessions end only when they are closed, or by `expire`
---@field ttl_nodes boolean|nil
---@field container_interval number|nil  seconds between two checks for empty containers; default 60
---@field four_letter_commands boolean|nil  enables all of them; default: only srvr and wait
---@field large_requests boolean|nil  accepts requests of up to 32 MiB instead of 1 MiB
---@field step_time_us integer|nil  simulated time of a few steps of work; tick then continues what had no time
---@field log boolean|nil  pass transactions to the driver; see next_txn
---@field id integer|nil  the high byte of session IDs; default 1
---@field history integer|nil  bytes of committed transactions that are kept for learners; default 0
---@field past boolean|nil  start empty, for zklua.past to restore into; ACLs are ignored and nothing expires
---@field reconfig_enabled boolean|nil  reconfigEnabled=true
---@field skip_acl boolean|nil  skipACL=yes
---@field super_digest string|nil  "super:BASE64", the digest of the superuser
---@field secret string|nil  20 bytes; servers with the same secret accept each other's sessions; default: random

--- Creates a server. Raises an error if memory runs out.
---@param options zklua.core.ServerOptions
---@return zklua.core.Server
function core.server(options) end

--- The driver's interface to a server; the results are those of zklua/server.h. Connections are identified by numbers.
--- Passing a closed one raises an error, except to `closed`. After each call, call `changed` until it returns nil. As
--- with clients, a forked child cannot use the server, nor can a finalizer that runs during `output`.
---@class zklua.core.Server
local server = {}

---@return integer|nil connection  nil if there is no memory or free slot for it
function server:accept() end
---@param connection integer
---@param bytes string
function server:feed(connection, bytes) end
--- Returns the bytes to write and marks them as sent, or nil if there are none.
---@param connection integer
---@return string|nil bytes
function server:output(connection) end
--- Reports that the driver or the peer closed the connection. Its session remains.
---@param connection integer
function server:closed(connection) end
--- Returns a connection whose state changed: it may have output, reading must start or stop, or it must be closed.
--- Returns nil if there are no more.
---@return integer|nil connection, boolean reads, "after output"|"at once"|nil ending
function server:changed() end
--- Returns the time at which `tick` is next due, or nil if it is not.
---@return number|nil
function server:deadline() end
function server:tick() end
--- Expires a session. Returns false if there is no session with this ID.
---@param session string  "0x..."
---@return boolean
function server:expire(session) end
--- Returns "container", the TTL in seconds, or nil for any other node. Clients cannot query this.
---@param path string
---@return "container"|number|nil
function server:kind(path) end
--- Returns whether a node exists.
---@param path string
---@return boolean
function server:has(path) end
--- For a server that ignores ACLs: from now on, `permissions` decides each read. It must not wait or use the server.
---@param permissions fun(path: string): boolean, boolean  whether clients have the permissions read and admin
function server:limit_reads(permissions) end
--- Removes and returns the oldest event, or nil if there is none. Kinds: "new" "moved" "closed" "expired" "refused"
--- "ahead" "limit" "protocol" "slow" "nomem" "stall" "full" "late" "digest" "login".
---@return string|nil kind, string|nil session, string|nil detail
function server:event() end
--- nodes, ephemerals, watches, sessions, connections, memory (bytes held in C)
---@return table<string, integer>
function server:info() end

-- A server created with `log` starts empty and does not serve clients. The driver loads the data from disk and then
-- calls `start`. From then on the server hands out each transaction once, and does not apply it, reply or fire watches
-- until the driver reports it as durable.
--- Replaces all state with a snapshot that `tree` returned.
---@param zxid integer
---@param tree string
function server:restore(zxid, tree) end
--- Applies a logged transaction. Raises an error if it does not follow what was restored and replayed before.
---@param payload string
function server:replay(payload) end
function server:start() end
--- Returns a snapshot of the committed state, as ensemble members send it to each other: the zxid and the data in
--- chunks.
---@return integer zxid, string[] pieces
function server:tree() end
--- Returns the zxid of the last committed transaction and the digest of the tree after it.
---@return integer zxid, string digest
function server:digest() end
--- Returns the next transaction to log, or nil if there is none. Call it after each call in which the server does work.
---@return integer|nil zxid, string payload
function server:next_txn() end
--- Reports that all transactions up to `zxid` are durable.
---@param zxid integer
function server:committed(zxid) end

---@class zklua.core.Held
---@field accepted_epoch integer|nil, current_epoch integer|nil  default 0
---@field zxid integer|nil  default 0; -1 if the disk is empty

---@class zklua.core.MemberOptions
---@field id integer  the ID of one of `members`
---@field members table[]  { id=, host=, quorum_port=, election_port=, observer= }
---@field held zklua.core.Held  the state on disk
---@field tick_time number|nil  seconds; default 3
---@field init_limit integer|nil, sync_limit integer|nil  ticks; default 10 and 5
---@field failover_delay_ms integer|nil  default: half a tick, at least 1000; -1: off
---@field read_only boolean|nil  serve read-only clients while there is no leader
---@field lists string|nil  the text of the last "lists" job
---@field list_version integer|nil  `members` replaces the ensemble's member lists up to this version
---@field reconfig_enabled boolean|nil  reconfigEnabled=true; set it for the server, too
---@field allows_one_voter boolean|nil  standaloneEnabled=false: a reconfig may leave one voter

--- Alternative to `start`: runs the server as an ensemble member, with the interface of zklua/ensemble.h. The server's
--- own options must include `id` and `history` (bytes). From then on, only the member receives its transactions.
---@param options zklua.core.MemberOptions
---@return zklua.core.Member
function server:member(options) end

--- An ensemble member. Channels are identified by numbers, which are separate from connection numbers. After each call
--- on the member or its server, call `next_channel`, `next_dial` and `next_job` until they return nil.
---@class zklua.core.Member
local member = {}

--- Returns the next outgoing connection to open, or nil if there is none: { number=, port= "election" or "quorum", id=,
--- host=, port_number=, give_up= (seconds) }.
---@return table|nil
function member:next_dial() end
--- Reports that an outgoing connection is open. Returns nil if it is no longer needed.
---@param dial integer  the `number` from `next_dial`
---@return integer|nil channel
function member:connected(dial) end
---@param dial integer
---@param why "refuses"|"does not resolve"|"does not answer"
function member:failed(dial, why) end
---@param port "election"|"quorum"
---@return integer|nil channel
function member:accept(port) end
---@param channel integer
---@param bytes string
function member:feed(channel, bytes) end
--- Returns the bytes to write and marks them as sent, or nil if there are none.
---@param channel integer
---@return string|nil bytes
function member:output(channel) end
---@param channel integer
function member:closed(channel) end
---@return integer|nil channel, boolean reads, boolean ends  true if the channel must be closed immediately
function member:next_channel() end
--- Returns the next disk job, or nil if there is none. "append" comes with a zxid and a payload. "epochs", "truncate",
--- "renew" and "reload" come with the state that the disk must have. "lists" has text to store as its payload: the
--- committed and the proposed member list. While the member is busy, its server accepts only `closed`, `restore` and
--- `replay`.
---@return string|nil kind, integer|zklua.core.Held what, string|nil payload
function member:next_job() end
---@param kind string
---@param held zklua.core.Held
function member:done(kind, held) end
---@return boolean
function member:busy() end
---@return number|nil
function member:deadline() end
function member:tick() end
--- { state=, phase=, leader=, epoch=, held=, learners=, synced_followers=, synced_observers=, list_version=,
--- proposed_version=, voter=, suspect=, slow_disk= }
---@return table
function member:status() end
--- Returns the text of the active member list, and this server's line in it (its last one, if it was removed).
---@return string text, { host: string, quorum_port: integer, election_port: integer, client_port: integer } own
function member:list() end
--- Returns why the member is not serving clients, or "" if it is.
---@return string
function member:why() end
--- Removes and returns the oldest event. Kinds: "state" "vote" "sync" "serves" "learner" "lost" "refused" "way" "list"
--- "read_only".
---@return string|nil kind, string state, integer id, integer number, string|nil detail
function member:event() end
--- Enables or disables an event for each step of a write.
---@param on boolean
function member:explain(on) end

---@class zklua.core.Sasl
local sasl = {}

--- Processes the peer's token (nil at the start). Then poll `busy` until it returns false, because a KDC can be slow.
---@param token string|nil
function sasl:begin(token) end
---@return boolean
function sasl:busy() end
--- Returns "more" and a token for the peer; "done" and possibly a last token; "failed" and the reason; or "unreachable"
--- and the reason if the failure may be temporary.
---@return string, string|nil
function sasl:result() end
--- Returns the client's identity, on the server side after authentication has succeeded.
---@return string|nil
function sasl:identity() end
--- Frees the object, even while it is busy.
function sasl:close() end

---@class zklua.core.TlsContext
local tls_context = {}

--- Reloads files that have changed. On failure returns false and the reason, and new connections use the old contents.
---@return boolean, string|nil problem
function tls_context:refresh() end
--- Returns when this side's certificate expires, in seconds since 1970, or 0 if there is none.
---@return number
function tls_context:expires() end
--- Creates one end of a connection. A client passes the peer's name, and can resume the TLS session of an earlier
--- connection.
---@param peer string|nil
---@param earlier zklua.core.Tls|nil
---@return zklua.core.Tls
function tls_context:connection(peer, earlier) end

--- One end of a TLS connection. Any call can produce output.
---@class zklua.core.Tls
local tls = {}

--- Takes the records received from the peer (nil at the start) and returns the plaintext.
---@param records string|nil
---@return string bytes
function tls:feed(records) end
--- Encrypts the bytes after the first `from`, and returns how many are consumed now. If that is not all of them, take
--- the output before continuing.
---@param bytes string
---@param from integer|nil
---@return integer
function tls:write(bytes, from) end
--- Returns the records to send to the peer, or nil if there are none.
---@return string|nil records
function tls:output() end
--- Notifies the peer that no more data will be sent.
function tls:finish() end
--- Returns "handshake", "open", "ended" (closed by the peer), or "failed" and the reason.
---@return string, string|nil why, string|nil cause  the kind of failure, such as "untrusted" or "expired"
function tls:state() end
--- Returns { version=, cipher=, resumed=, subject=, expires=, is_expiring= }. `subject` is that of the peer's
--- certificate, in Java's format. `expires` is its expiry time in seconds since 1970, available even if the certificate
--- is invalid or the handshake is not finished. `is_expiring` is true once a server would warn of that time.
---@return table
function tls:about() end
--- Frees the connection without waiting for garbage collection.
function tls:close() end

return core
