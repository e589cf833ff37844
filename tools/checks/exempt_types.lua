---@meta
--- Members of exempt modules that new files use and that those modules' own annotations do not declare.

---@class zklua.Shell
---@field console table|nil  the console or batch that reads the lines
---@field endpoints fun(self: zklua.Shell): string[]|nil, string|nil, string|nil
---@field _client zklua.Client|nil
---@field client fun(self: zklua.Shell): zklua.Client|nil, string|nil, string|nil
---@field args table  of the running command
---@field confirm fun(self: zklua.Shell, action: string): true|nil, string|nil, string|nil
---@field only_says fun(self: zklua.Shell, what: string, is_empty: boolean|nil): boolean
---@field path fun(self: zklua.Shell, word: string): string
---@field write fun(self: zklua.Shell, text: string)
---@field note fun(self: zklua.Shell, text: string, is_problem: boolean|nil)
---@field warn fun(self: zklua.Shell, text: string|nil)
---@field emit fun(self: zklua.Shell, record: table, text: string|nil)
---@field each fun(self: zklua.Shell, words: string[], visit: function): true|nil, string|nil, string|nil
---@field has_more_lines fun(self: zklua.Shell): boolean
---@field lines fun(self: zklua.Shell, name: string): table|nil, string|nil, string|nil

--- recipes/tasks.lua
---@class zklua.Tasks
---@field _client zklua.Client
---@field _on_start_failure fun(code: string)|nil

--- recipes/tasks/errand.lua
---@class zklua.TaskInHand
---@field _places { task: string }

---@class zklua.trees.Denied
---@field message fun(self: zklua.trees.Denied): string|nil

---@class zklua.display.Screen
---@field paint fun(self: zklua.display.Screen, meaning: string, text: string): string

--- contender/held.lua
---@class zklua.Held
---@field _client zklua.Client
---@field _node zklua.Ephemeral
---@field _over "released"|"lost"|nil
---@field _depth integer
---@field _released boolean|nil
---@field _since number
---@field _scoped boolean|nil
---@field _scopes integer|nil
---@field _wake zklua.Event|nil
---@field _first_read zklua.Flag|false  see held/node_watch.lua
---@field _leases zklua.Lease[]  of the work under it, the outermost first
---@field _plain_lease zklua.Lease|nil  see held/acquire_grace.lua
---@field _pending_writes integer|nil  the part of `_depth` that held/final_writes.lua keeps
---@field _refund function|nil  takes back the count of the attempt that runs under it; see recipes/attempt.lua
---@field _shown_lapse number|nil  the end of the lease when `valid` last found it over
---@field _name fun(self: zklua.Held): string
---@field _paths fun(self: zklua.Held): string[]
---@field _verify fun(self: zklua.Held, path: string, stat: any)
---@field _loss_message fun(self: zklua.Held, reason: string): string
---@field _lose_because fun(self: zklua.Held, reason: string)
---@field _ignores_lease fun(self: zklua.Held): boolean
---@field _has_lease fun(self: zklua.Held): boolean
---@field _singles fun(self: zklua.Held): zklua.Held[]
---@field _lease_end fun(self: zklua.Held): number
---@field _lapse fun(self: zklua.Held)
---@field _of { what: string, path: string }
---@field _is_leaving fun(self: zklua.Held): boolean
---@field _orphan fun(self: zklua.Held)
---@field _check_request fun(self: zklua.Held)
---@field _has_outlasted_request fun(self: zklua.Held): boolean
---@field _drop fun(self: zklua.Held)
---@field _gone fun(self: zklua.Held): nil, string, string

--- task/flag.lua
---@class zklua.Flag
---@field on fun(self: zklua.Flag, handler: fun(reason: any)): fun()

--- task/task.lua
---@class zklua.Scope
---@field task zklua.Task
---@field lease zklua.Lease|nil
---@field told boolean|nil
---@field code string|false|nil  why its waits end
---@field limit number|nil
---@field limit_message string|nil
---@field cancel fun(self: zklua.Scope, message: string, code: string)

--- contender/line.lua
---@class zklua.Line
---@field client zklua.Client
---@field path string
---@field kind string
---@field full string
---@field id string
---@field words table
---@field _doubt { path: string, token: number, ends: number }|nil  see recipes/election/confirmation.lua
---@field first fun(self: zklua.Line, deadline: number): zklua.Contender|false|nil, string|nil, string|nil
---@field is_outranked fun(self: zklua.Line, node: table, deadline: number): boolean|nil, string|nil, string|nil

--- recipes/semaphore/permits.lua
---@class zklua.Permits
---@field client zklua.Client
---@field path string
---@field layout table
---@field count integer
---@field supply fun(self: zklua.Permits, deadline: number): { free: integer }|nil, string|nil, string|nil

---@class zklua.Transaction
---@field operations table[]
---@field paths string[]
---@field without_stats fun(self: zklua.Transaction): zklua.Transaction
---@field on_submit fun(self: zklua.Transaction, fn: (fun(): table?)): zklua.Transaction

---@class zklua.Lock
---@field _client zklua.Client
---@field _line zklua.Line

---@class zklua.Member
---@field _stop fun(self: zklua.Member)

---@class zklua.Election
---@field _client zklua.Client
---@field _seats zklua.Line

---@class zklua.Queue
---@field _place zklua.QueuePlace
