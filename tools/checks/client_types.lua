---@meta
-- luacheck: no unused
--- The internal side of the client, its runtime, its connection and its session, which exempt modules implement. Only
--- the members that checked files use are declared, and lua/library has the public ones.
--- tests/tools/declared_classes_spec.lua compares these classes with the real objects.

--- client/client.lua
---@class zklua.Client
---@field connection zklua.Connection
---@field runtime zklua.Runtime
---@field id string
---@field prefix string|false  the root of a view
---@field keeps_parents boolean|nil  see contender/parents.lua
---@field check_parents (fun(deadline: number|nil): any, any, string|nil)|nil  likewise
local Client = {}

---@param connection zklua.Connection
---@param prefix string|nil
---@param id string|nil
---@return zklua.Client
function Client.new(connection, prefix, id) end

---@return zklua.Session
function Client:present_session() end

---@param options zklua.CallOptions|nil
---@param kinds table<string, string>|nil
---@return { deadline: number, fail_fast: boolean|nil }
function Client:limits(options, kinds) end

---@return number deadline
function Client:never() end

---@param options zklua.WaitOptions|number|nil
---@return number
function Client:deadline(options) end

---@param deadline number
---@return number deadline
function Client:answered(deadline) end

---@return boolean
function Client:is_closed() end

---@param path string
---@param options zklua.GetOptions|nil
---@return zklua.core.Listing|nil, zklua.Stat|string|nil stat, zklua.Code|nil
function Client:listing(path, options) end

---@param list string[]
---@param options zklua.CallOptions
---@param stats_of string[]|nil
---@return { listing: zklua.core.Listing?, stat: zklua.Stat?, code: string? }[]|nil, string|nil message, zklua.Code|nil
function Client:listings(list, options, stats_of) end

---@param list string[][]
---@param options zklua.CallOptions
---@param per_node boolean|nil
---@param last_code string|nil
---@return zklua.ReadResult[]|nil, string|nil message, zklua.Code|nil
function Client:read_parts(list, options, per_node, last_code) end

---@param list string[][]
---@param deadline number
---@return (fun(): zklua.ReadResult[]|nil, string|nil) await
---@return table|nil request
function Client:begin_reads(list, deadline) end

---@param parent string
---@param names string[]|nil
---@param options zklua.CallOptions
---@param describe fun(path: string, data: string, stat: zklua.Stat): any
---@param on_denied fun(path: string)|nil
---@return any[]|nil, string|nil message, zklua.Code|nil
function Client:read_children(parent, names, options, describe, on_denied) end

---@param path string
---@param options zklua.CallOptions
---@return string[]|nil names, string|nil message, string|nil code
function Client:names_below(path, options) end

--- runtime.lua
---@class zklua.Runtime
---@field wait_count integer
---@field warned { keys: table<string, true>, count: integer }
---@field break_spin fun(self: zklua.Runtime)
---@field cancel_tasks fun(self: zklua.Runtime, message: string): zklua.Task[]
---@field scheduler zklua.Scheduler
---@field servers string|nil
---@field detected table<string, { kind: zklua.ServerKind, expires: number }>  by endpoints
---@field detected_count integer
---@field told_of_max_block boolean
---@field notice_stall fun(self: zklua.Runtime)
---@field lost_at number|nil  when a hold was last lost, or its lease lapsed
---@field burst number|nil  seconds spent starting children since the loop has polled
---@field delayed_starts integer|nil  calls of zk.run that wait for it to poll
---@field kept zklua.CatchUp|nil
---@field dropped function[]  see task/finalizers.lua
---@field cleaner thread|zklua.Task|nil
---@field main zklua.Task
---@field tasks table<any, zklua.Task>  by coroutine or visitor
---@field on_contend (fun(what: string, client: zklua.Client, seats: table, stay: boolean): table|nil)|nil
---@field drains zklua.Drains|nil
---@field waits_for_children (fun(): boolean)|nil
---@field drain_period number|nil  of `zklua register` and `zklua task work`
local Runtime = {}

---@return number
function Runtime:now() end

---@param timeout number|nil
---@return number|nil
function Runtime:deadline(timeout) end

---@param seconds number
---@return true|nil, string|nil message, zklua.Code|nil
function Runtime:sleep(seconds) end

---@return true|nil, string|nil message, zklua.Code|nil
function Runtime:pause() end

---@return zklua.Task|nil
function Runtime:current() end

---@return boolean
function Runtime:can_wait() end

---@param runtime zklua.Runtime
---@param fn function
---@param ... any
---@return boolean
function Runtime.postpones(runtime, fn, ...) end

---@param runtime zklua.Runtime
---@param message any
---@param trace string
---@param task zklua.Task|nil
---@param belongs_to_client boolean|nil
function Runtime.report(runtime, message, trace, task, belongs_to_client) end

---@param what string
function Runtime:must_wait(what) end

---@return boolean
function Runtime:in_transaction() end

---@generic F: function
---@param fn F
---@param may_stay_open boolean|nil
---@return F
function Runtime:with_rollback(fn, may_stay_open) end

---@return zklua.Lease[]
function Runtime:leases() end

---@param what string
---@return zklua.Task, string|nil message, zklua.Code|nil
function Runtime:waiter(what) end

---@param fn function
---@param ... any
---@return fun()|nil remove
function Runtime:if_gone(fn, ...) end

---@param fn function
---@param ... any
---@return zklua.Task
function Runtime:spawn(fn, ...) end

---@param fn function
---@param ... any
---@return zklua.Task
function Runtime:daemon(fn, ...) end

---@param timeout number
function Runtime:close(timeout) end

---@param fn function
---@param ... any
---@return zklua.Task
function Runtime:updater(fn, ...) end

---@return zklua.Event
---@param is_user_made boolean|nil
function Runtime:event(is_user_made) end

---@param runtime zklua.Runtime
---@param fn fun()
---@return userdata|table guard
function Runtime.when_dropped(runtime, fn) end

---@param fn function
---@param ... any
---@return any ...
function Runtime:scope(fn, ...) end

---@param fn fun(group: zklua.Group, ...): ...
---@param ... any
---@return true|nil, any ...
function Runtime:group(fn, ...) end

---@param seconds number
---@param fn function
---@param ... any
---@return true|nil, any ...
function Runtime:timeout(seconds, fn, ...) end

---@param fn function
---@param ... any
---@return true, any ...
function Runtime:shield(fn, ...) end

---@param runtime zklua.Runtime
---@param level zklua.LogLevel
---@param message string
---@param options { log: function|nil }|false|nil
function Runtime.log(runtime, level, message, options) end

---@param runtime zklua.Runtime
---@param message string
function Runtime.warn_now(runtime, message) end

---@alias zklua.LogLevel "info"|"warning"|"error"

--- session/connection.lua
---@class zklua.Connection
---@field wait_queues table<string, zklua.LocalQueue>  see contender/overflow.lua
---@field step_downs table<table, integer>|nil  the scopes of campaigns: see recipes/election/step_down.lua
---@field runtime zklua.Runtime
---@field session zklua.Session  replaced after an expiry
---@field options zklua.ConnectionOptions
---@field endpoints string[]
---@field server zklua.ServerFeatures
---@field credentials string[][]  the scheme and the secret of each login
---@field is_local boolean  the server is `local:` or `memory:`
---@field watches zklua.Watches
---@field state zklua.State
---@field closed boolean
---@field connected_at number|nil
---@field timeout number
---@field fail_fast boolean|nil
---@field acl string|nil  encoded
---@field request_max integer
---@field report fun(self: zklua.Connection, message: string, trace: string|nil)
---@field root_checks table<string, zklua.RootCheck>|nil  see recipes/restricted_root.lua
---@field root_check_count integer|nil
---@field acl_setting string|nil  names the setting that `acl` comes from; nil if it was passed to zk.connect
---@field ephemerals table<string, boolean>  by path: whether the program has created it
---@field resumed_at number  see session/after_idle.lua
---@field recreated table<string, true>  the paths of members' nodes
---@field check_at number  see session/after_idle.lua
---@field settling table|nil  likewise
---@field waiting zklua.Task|nil  the task that waits for the first connection
---@field unusable { message: string, code: string }|nil
---@field before_close fun(timeout: number)|nil
---@field after_close fun(deadline: number)|nil
---@field containers zklua.Containers|nil
---@field promised table  of tasks; see base/handlers.lua
---@field persistent table<string, true>
---@field note_deleted fun(self: zklua.Connection, path: string)
---@field note_persistent fun(self: zklua.Connection, path: string)
---@field counter_writers table<string, zklua.counter.Writer>|nil
---@field empty_parents zklua.EmptyParents|nil
---@field queue_consumers table<string, zklua.QueueConsumer>|nil
---@field queue_puts table<string, zklua.QueuePuts>|nil
---@field rechecked { views: table, emptied: zklua.Event }|nil  see client/mirror/recheck.lua
---@field wins { count: integer, times: table<string, number> }|nil  see client/update_backoff.lua
local Connection = {}

---@param level zklua.LogLevel
---@param message string
function Connection:log(level, message) end

---@param op string
---@param path string|nil
---@param deadline number|nil
---@param fail_fast boolean|nil
---@param is_plain_write boolean|nil
---@param is_bound boolean|nil
---@return zklua.Task|nil, string|nil message, zklua.Code|nil
function Connection:enter(op, path, deadline, fail_fast, is_plain_write, is_bound) end

---@param op string
---@param path string
---@param deadline number
---@param fail_fast boolean|nil
---@return boolean|nil ok, string|nil message, zklua.Code|nil
function Connection:settle(op, path, deadline, fail_fast) end

---@param path string
---@param is_programs boolean
function Connection:note_created(path, is_programs) end

---@param options zklua.CallOptions|nil
---@param kinds table<string, string>|nil
---@return number deadline, boolean|nil fail_fast, boolean|nil repeatable
function Connection:limits(options, kinds) end

---@param code string
---@param message string|nil
---@param op string
---@param path string|nil
---@param detail string|integer|nil
---@param size integer|nil
---@param outage table|false|nil
---@return nil, string message, zklua.Code
function Connection:failed(code, message, op, path, detail, size, outage) end

---@param fn fun(state: zklua.State)
---@return fun() remove
function Connection:observe(fn) end

---@return zklua.Connection
function Connection:reopen() end

---@param timeout number
function Connection:close_soon(timeout) end

--- The result of `Client.options`.
---@class zklua.ConnectionOptions: zklua.ConnectOptions
---@field endpoints string[]
---@field chroot string|nil
---@field tls zklua.TlsOptions|nil
---@field sasl zklua.SaslOptions|nil
---@field max_block zklua.MaxBlock|false|nil

--- session/session.lua
---@class zklua.Session
---@field connection zklua.Connection
---@field runtime zklua.Runtime
---@field core zklua.core.Client
---@field driver zklua.Driver
---@field servers zklua.ServerList
---@field alive boolean
---@field connected boolean
---@field id string|nil  nil until a server has granted it
---@field timeout number|nil  likewise
---@field ended_code zklua.Code|nil
---@field was_relied_on boolean|nil  it has ended, and the program has lost a hold or a node with it
---@field renewal zklua.Renewal|nil
---@field young table<number, zklua.YoungHolds>|nil  see contender/held/node_watch.lua
---@field has_hold fun(self: zklua.Session): boolean
---@field is_responsive fun(self: zklua.Session): boolean
---@field check_process fun(self: zklua.Session)
local Session = {}

---@param endpoints string[]
function Session:set_endpoints(endpoints) end

---@param task zklua.Task
---@param xid integer|nil
---@param refusal zklua.Code|nil
---@param watcher table|nil
---@return zklua.Code|nil, any, any  # the values depend on the request
function Session:await(task, xid, refusal, watcher) end

---@param task zklua.Task
---@param xid integer
---@param next table|nil
---@return { xid: integer } reply  for `settle`
function Session:begin(task, xid, next) end

---@param task zklua.Task
---@param reply table
---@param xid integer
---@param is_optional boolean|nil
---@return zklua.Code|nil, any, any  # as `await`
function Session:settle(task, reply, xid, is_optional) end

---@param xid integer
function Session:abandon(xid) end

---@param xid integer
---@param answer fun(code: zklua.Code|nil, a: any, b: any)
function Session:on_reply(xid, answer) end

---@return boolean
function Session:forked() end

---@return boolean
function Session:valid() end

---@return number
function Session:valid_until() end

---@return number
function Session:work_until() end

---@param margin number
---@return boolean
function Session:is_stale(margin) end

---@param fn fun(code: zklua.Code)
---@param is_hold boolean|nil
---@return fun() remove
function Session:on_end(fn, is_hold) end

--- session/driver.lua
---@class zklua.Driver
---@field event zklua.SchedulerEvent
---@field tries integer  attempts since a session was granted
---@field tries_before integer|nil
---@field not_before number|nil
---@field armed_for number|nil
---@field detected_at number
---@field gather fun(self: zklua.Driver)
---@field is_overdue fun(self: zklua.Driver): boolean
---@field is_closed_by_peer fun(self: zklua.Driver): boolean
---@field is_detecting fun(self: zklua.Driver): boolean
---@field notice_absence fun(self: zklua.Driver): boolean
local Driver = {}

---@return string|nil
function Driver:endpoint() end

--- session/watches.lua
---@class zklua.Watches
---@field connection zklua.Connection
---@field runtime zklua.Runtime
---@field emulated table<table, zklua.EmulatedWatch>  by listener
local Watches = {}

---@param watcher table
---@param code zklua.Code|nil
function Watches:armed(watcher, code) end

---@param path string
---@param kind integer|"data"|"exist"|"child"|nil
---@param target table|function
---@return boolean
function Watches:remove(path, kind, target) end

---@param session zklua.Session
---@param type string
---@param path string
---@param kinds integer
---@param zxid number|nil
function Watches:fire(session, type, path, kinds, zxid) end

--- task/task.lua
---@class zklua.Task
---@field root zklua.Task  itself, or the task that has resumed this coroutine
---@field wake zklua.SchedulerEvent
---@field code zklua.Code|false  why its waits end
---@field message string|nil
---@field trace string|nil
---@field trace_of any|nil  the error that `trace` belongs to
---@field main_chunk table|nil  shared by the console's lines of Lua: their streams stay open, and they re-enter locks
---@field runtime zklua.Runtime
---@field background boolean|nil  it does not keep the program alive
---@field is_hosts boolean|nil  the host has created its coroutine
---@field visitor table|nil  of that coroutine, in nginx
---@field ended boolean
---@field waiters zklua.Task[]|nil  that wait for its end
---@field group { owner: zklua.Task, is_one_job: boolean|nil }|nil
---@field event { is_user_made: boolean|nil }|nil  on which it waits
---@field origin zklua.Task|nil  the request that has started it, perhaps through other tasks
---@field started table<zklua.Task, true>|nil  of a request
---@field has_waited boolean|nil  of a request
---@field takes_jobs boolean|nil  it, or a task of its groups, has taken from a channel
---@field cancelled_at number|nil  by an exiting nginx worker
---@field is_stepping_down boolean|nil  it runs a `step_down`
---@field refused integer  waits in a row that have failed at once
---@field step_down_of zklua.Held|nil  the term whose `step_down` it has yet to finish
local Task = {}

---@return number|nil
function Task:limit_of_scopes() end

---@return string|nil message, zklua.Code|nil code
function Task:cut_short() end

---@param is_optional boolean|nil
---@return string|nil message, zklua.Code|nil
function Task:interrupted(is_optional) end

---@param deadline number|nil
function Task:park(deadline) end

---@return zklua.Lease[]
function Task:leases() end

---@return boolean
function Task:hold_back() end

---@param message string|nil
---@param code zklua.Code|nil
function Task:cancel(message, code) end

---@param fn fun()
---@return fun() remove
function Task:on_end(fn) end

--- See "The scheduler contract" in lua/README.md.
---@class zklua.Scheduler
---@field signal_children fun(signal: integer)  only in the uv scheduler
---@field in_transaction (fun(): boolean)|nil
---@field roll_back fun()|nil
---@field resumer fun(co: thread): thread|string|nil
---@field now fun(): number
---@field sleep fun(seconds: number)
---@field spawn fun(fn: function, ...)
---@field run_last fun()|nil
---@field interject fun()
---@field daemon fun(fn: function, ...)
---@field background fun(fn: function, ...)|nil
---@field refresher zklua.Refresher|nil
---@field stopped boolean|nil
---@field switches_stacks boolean|nil  a coroutine can wait without a Lua yield
---@field event fun(): zklua.SchedulerEvent
---@field run_alone fun(fn: function, ...)
---@field waiting fun(): "park"|"pump"|nil, string|nil
---@field resolve fun(name: string, deadline?: number, session?: zklua.core.Client): zklua.Addresses?, string?, string?
---@field prefetch fun(name: string)|nil
---@field sigterm (fun(on_signal: fun(time: number), cancel_program: fun()): zklua.Sigterm)|nil
---@field has_exited (fun(pid: integer): boolean)|nil
---@field when_readable fun(fd: integer, fn: fun())|nil
---@field serves_requests boolean|nil
---@field in_request (fun(): boolean)|nil
---@field world table|nil  only in a simulation

---@class zklua.SchedulerEvent
---@field set fun(self: zklua.SchedulerEvent)
---@field wait fun(self: zklua.SchedulerEvent, deadline: number|nil): boolean
