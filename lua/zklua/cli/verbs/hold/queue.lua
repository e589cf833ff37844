local actions = require "zklua.cli.verbs.hold.actions"
local container = require "zklua.cli.verbs.hold.container"
local dead_letters = require "zklua.cli.verbs.hold.queue.dead_letters"
local dialect = require "zklua.cli.verbs.hold.dialect"
local drains = require "zklua.cli.verbs.hold.queue.drain"
local duration = require "zklua.cli.display.duration"
local faults = require "zklua.recipes.queue.worker.faulty_items"
local hold = require "zklua.cli.verbs.hold.run"
local input = require "zklua.cli.shell.input"
local put_lines = require "zklua.cli.verbs.hold.queue.put_lines"
local read_options = require "zklua.cli.verbs.hold.queue.options"
local shell_word = require "zklua.cli.display.shell_word"
local sorted_keys = require "zklua.base.sorted_keys"
local values = require "zklua.cli.display.values"
local workers = require "zklua.recipes.queue.pool"

-- `id` is the consumer's id that other clients see; nil: the client's.
local function open(client, path, args, id)
  return client:queue(path, { id = id, dialect = args.dialect, container = args.container })
end

-- For a duplicate, it prints the existing item's path and fails.
local function put_with_id(sh, queue, data, options)
  local added, message, code, existing = queue:put(data, options)
  if added or existing then
    sh:emit({ path = added or existing })
  end
  return added and true, message, code
end

local function put(sh, client, path, args)
  local list = {}
  for i, word in ipairs((args.data[1] or args.lines) and args.data or { "-" }) do
    local data, problem, what = word, nil, nil
    if not args.is_verbatim then
      data, problem, what = input.data(sh, word, path)
    end
    if not data then
      return nil, problem, what
    end
    list[i] = data
  end
  local delay, problem
  if args.delay then
    delay, problem = duration.read(args.delay)
  end
  local least = args.dialect == "curator" and -2 ^ 31 or 0
  if args.priority and (args.priority < least or args.priority > 999) then
    problem = ("invalid --priority %.0f: expected %.0f to 999"):format(args.priority, least)
  elseif args.delay and (args.dialect == "kazoo" or args.dialect == "kazoo-locking") then
    problem = ("--delay cannot be used with --dialect %s: kazoo would take the item at once"):format(args.dialect)
  elseif args.delay and args.priority and args.dialect == "curator" then
    problem = "with --dialect curator, use --priority or --delay, not both"
  end
  if problem then
    return nil, "queue: " .. problem, "USAGE"
  end
  local queue = open(client, path, args)
  local options = { repeatable = true, priority = args.priority, delay = delay, id = args.id }
  if args.id then
    return put_with_id(sh, queue, list[1], options)
  end
  local function add(items)
    local made, message, code = queue:put_all(items, options)
    for _, one in ipairs(made or {}) do
      sh:emit({ path = one })
    end
    return made and true, message, code
  end
  if args.lines then
    return put_lines(sh, path, add)
  end
  return add(list)
end

---@param path string
---@return string
local function empty_message(path)
  return ("EMPTY: queue %s is empty, or all its items are leased or delayed"):format(path)
end

-- One item, or each that comes, under a lease: done when the command succeeds, else given back.
local work = hold.apart(function(sh, args, client, command, wait)
  local path = sh:path(args.path)
  local queue = open(client, path, args, hold.id(client, command))
  local last
  local drain = args.drain and drains.new(client.runtime, command, args.drain)
  local function process(item)
    if not args.all then
      queue:close() -- this one is still ours
    end
    local result, problem, status = hold.run(client, command, args.command, {
      held = item, kind = "item", path = item.path, input = item.data, timeout = args.timeout,
      env = { ZKLUA_PATH = item.path,
        ZKLUA_ATTEMPT = (args.tries or args.backoff) and ("%d"):format(item.tries) or "" } })
    if result and result.is_late and not command.asked() then -- queue:each counts the failure
      last = { nil, ("TIMEOUT: the command of %s exceeded its time limit of %g s, and was stopped")
        :format(item.path, args.timeout), hold.TIMED_OUT }
      return nil, last[2]
    elseif result and drain and drain:has_spared(result) then
      result.stopped = false
      queue:close()
    elseif result and drain and result.stopped and result.code == 0 then
      client.connection:log("warning", ("item %s is requeued, because its command got a signal and may not have "
        .. "finished; under systemd, set KillMode=mixed"):format(item.path))
    end
    last = { result, problem, status, item = item }
    if not result or result.stopped then
      queue:close()
      client.runtime:current():cancel() -- so that it is not the item that has failed
    end
    if result and result.lost and not result.stopped and not item.lost:is_set() then
      client.connection:log("warning", ("item %s has failed: %s"):format(item.path, hold.describe(result)))
      item:_lapse() -- so that this attempt does not count
    end
    if not hold.is_done(result) then
      return nil, problem or hold.describe(result)
    end
  end
  local options = { tries = args.tries, wait = wait, pause = args.all and not args.backoff and 1 or 0,
    backoff = args.backoff, max_backoff = args.max_backoff, timeout = args.timeout,
    grace = false } -- the supervisor has its own margins
  local ok, message, code
  if drain then
    ok, message, code = drain:run(function() queue:close() end, queue.each, queue, process, options)
  else
    ok, message, code = queue:each(process, options)
  end
  local is_done = last and last.item and hold.is_done(last[1])
  if not ok and is_done and not last.item._is_removed and code ~= "CANCELLED" then
    return hold.not_noted(message, code)
  elseif not ok then
    return nil, message, code
  elseif is_done and last.item.lost:is_set() then
    return hold.not_noted(last.item.lost.reason, "LOST")
  elseif drain and command.asked() and (args.all or not last or drain.is_cancelled) then
    return hold.finish(sh, command, { signal = command.asked() })
  elseif last then
    return hold.finish_work(sh, command, last[1], last[2], last[3])
  end
  return nil, args.quiet and "" or wait == 0 and empty_message(path)
    or ("EMPTY: no item became available in queue %s in time"):format(path), "EMPTY"
end)

-- An item is gone when it has been written, and not before.
local function take(sh, client, path, args, wait)
  local queue, some = open(client, path, args), nil
  repeat
    local item, message, code = workers.take(queue, wait)
    local fault = code == "EMPTY" and faults.last(queue)
    if code == "EMPTY" and some then
      return true
    elseif fault then
      return nil, fault.message, fault.code
    elseif not item then
      return nil, code == "EMPTY" and (args.quiet and "" or wait == 0 and empty_message(path)) or message, code
    end
    some = true
    sh:emit({ path = item.path, data = item.data })
    local ok
    ok, message, code = sh:flush()
    if ok then
      ok, message, code = item:done()
    else
      client.runtime:shield(item.release, item)
    end
    if not ok then
      return nil, message, code
    end
  until not args.all
  return true
end

local function failed(sh, client, path, args)
  return dead_letters(sh, open(client, path, args), args)
end

local function discard(sh, client, path, args)
  local ok, message, code = actions.confirm(sh, ("discard %s of queue %s")
    :format(args.names and table.concat(args.names, ", ") or "all dead letters", path))
  if not ok then
    return nil, message, code
  end
  return failed(sh, client, path, args)
end

---@type zklua.RemovalAdvice
local REMOVAL_ADVICE = { id = "use --id ID", delete = function(path)
  local literal = path:find("[*?[]") and "--literal " or ""
  return ("run `zklua delete %s%s` with the same -s"):format(literal, shell_word(path))
end }

-- As `delete` does, it continues after an item that is missing or running.
local function remove(sh, client, path, args)
  local ok, message, code = actions.confirm(sh, ("remove %s from queue %s")
    :format(args.id and "the item with the id " .. args.id or table.concat(args.data, ", "), path))
  local queue = open(client, path, args)
  for _, item in ipairs(ok and (args.id and { { id = args.id } } or args.data) or {}) do
    local removed, why, reason = queue:_remove(item, nil, REMOVAL_ADVICE)
    if removed then
      sh:emit({ path = removed.path, data = removed.data })
    else
      sh:note(message or "", true)
      ok, message, code = nil, why, reason
      if code ~= "BUSY" and code ~= "NONODE" then
        break
      end
    end
  end
  return ok, message, code
end

local ACTIONS = { put = put, take = take, remove = remove, failed = failed, retry = failed, discard = discard }
local ACTION_NAMES = "put, take, remove, failed, retry or discard"

local scope = actions.scopes(ACTIONS)
local PUT, TAKE = scope("to `queue put`", { put = true }), scope("to `queue take`", { take = true })
local RUN = "to run a program, put -- before it: queue take PATH -- COMMAND"
local WORKER = { "to `queue take PATH -- COMMAND`", function(args)
  return args.action == "take" and args.command or not ACTIONS[args.action], args.action == "take" and RUN or nil
end }
-- Before a deletion, an option could be meant as a dry run, a delay or a filter.
local function deletes(args)
  return args.action == "remove" or args.action == "discard"
end
local function consumes(args) -- without its COMMAND, a worker's `take` prints and deletes the items
  return args.action == "take" or deletes(args)
end
local ITEMS = { "to `queue put`, `remove`, `retry` and `discard`", function(args)
  return args.action ~= "take" and args.action ~= "failed", args.action == "take" and RUN or nil
end }
local AFTER_SEPARATOR = { "to `queue take`, or in place of DATA", function(args)
  return args.action == "take", args.action == "put" and "put all items before --, or all after it" or nil
end }

return {
  summary = "add items to a distributed work queue, or take and process them",
  writes = function(args)
    return args.action ~= "failed"
  end,
  destroys = function(args)
    return deletes(args) or args.action == "retry"
  end,
  confirms = deletes,
  arguments = {
    { "ACTION", ACTION_NAMES }, { "PATH", "the queue's path; it need not exist" },
    { "DATA*", "put: the items, each a string, @FILE, or - for standard input (default); "
      .. "remove: items; retry, discard: dead letters", only = ITEMS },
  },
  command = "COMMAND?",
  command_is_data = function(args)
    return ITEMS[2](args) and not (args.action == "put" and args.data[1])
  end,
  command_only = AFTER_SEPARATOR,
  options = container.options("persistent", {
    { "-n --nonblock", "take: do not wait if the queue is empty", only = TAKE, selects = deletes },
    { "-w --wait TIME", "take: wait at most TIME for an item, such as 30, 15m or 2h", only = TAKE, selects = deletes },
    { "--quiet", "take: print no message if -n or -w finds no item; errors are still printed" },
    { "-a --all", "take: keep taking items, one at a time; retry, discard: all dead letters",
      only = scope("to `queue take`, `retry` and `discard`",
        { take = true, retry = true, discard = true, failed = true }) }, -- `failed` lists all anyway
    { "-t --tries N", "take: dead-letter an item after N failed attempts (default: never)",
      range = hold.TRIES, only = WORKER, selects = consumes },
    { "--backoff TIME", "take: retry a failed item after about TIME, doubled for each further failure",
      only = WORKER, selects = consumes },
    { "--max-backoff TIME", "take: the longest such delay (default: 1h, or the first delay if that is longer)",
      only = WORKER, selects = consumes, requires = "--backoff" },
    { "--timeout TIME", "take: fail an attempt after TIME: SIGTERM, and SIGKILL 5 s later",
      only = WORKER, selects = consumes },
    { "--drain TIME", "take: on SIGTERM, give the running COMMAND up to TIME to finish",
      only = WORKER, selects = consumes },
    { "-p --priority N", "put: the priority, 0 to 999; lower numbers are taken first (default: 100)",
      only = PUT, selects = deletes },
    { "-d --delay TIME", "put: make the item available only after TIME, a duration such as 90 or 2h",
      only = PUT, selects = deletes },
    { "--id ID", "put: add one item, unless an item with this ID is waiting or running; remove: the item",
      only = scope("to `queue put` and `remove`", { put = true, remove = true }), selects = true, repeatable = true,
      overridden_by = { "--lines" } },
    { "--lines", "put: add an item for each line of standard input, as the lines arrive", only = PUT, selects = true },
    dialect.option("queue"),
  }),
  details = [[
queue put /mail "to ann" "to bob"
queue put -p 1 /mail "to the fire brigade"
queue put /mail -- "$line"              words after -- are added as they are, even - and @FILE
queue take /mail -- ./send.sh           pass one item on standard input
queue take -a -t 3 /mail -- ./send.sh   keep going; dead-letter items that fail three times
queue failed /mail                      list the dead-lettered items and why they failed
queue retry /mail                       requeue all dead-lettered items
queue discard --all /mail               delete all dead-lettered items

Delivery: an item is done when COMMAND exits on its own with status 0. Otherwise, or if the host
dies, the item is requeued. Delivery is therefore at least once: COMMAND may see an item twice.

Signals: a run terminated by SIGTERM or SIGINT to zklua does not count as an attempt. If COMMAND
still exits with 0, zklua exits by that signal.

Order: later items can overtake a failed one, even with one worker. To avoid that, run one worker,
and let COMMAND itself retry until it succeeds. For a strict order, also after a crash or an outage,
use a journal from Lua: see `help c:journal`.

Priorities: with --dialect curator, items without --priority are taken first, and N may be negative.

Environment: COMMAND gets the item's path in ZKLUA_PATH, and its fencing token in
ZKLUA_TOKEN_DECIMAL, as in `help lock`. With --tries or --backoff, attempts are counted, and
ZKLUA_ATTEMPT is the attempt number, from 1; otherwise it is empty.

Backoff: with --backoff, a failed item is requeued with a delay, under a new path, and other items
run meanwhile. That needs permission to create items; without it, the delay ends when zklua exits.

Graceful shutdown: with --drain, SIGTERM stops the worker from taking items, and the running COMMAND
may finish. After TIME, or at a second signal, COMMAND is signalled. Unless it has succeeded before
that, the item is requeued without counting the attempt. With --all, zklua then exits by SIGTERM in
either case, unless an acknowledgement is refused during the drain. If ZooKeeper does not answer it in
time, zklua warns that the item may run again. zklua waits for a COMMAND that ignores the signal.

To let COMMAND finish, signal only zklua. If its process group or its whole service gets SIGTERM,
the item is requeued, even if COMMAND exits with status 0. Under systemd, set KillMode=mixed, and a
TimeoutStopSec 15 s longer than TIME.

Removing items: `queue remove PATH ITEM...` and `queue remove --id ID PATH` delete waiting or
delayed items. ITEM is an item's path from `queue put` or `queues -l`, or its last component. The
exit status is 75 if an item is running, and 1 if it does not exist; the other items are still
removed.

Without --backoff, `take -a` holds a failed item for a second, so `remove` can exit with 75.
To stop the attempts, run `zklua delete` with the item's path. A running COMMAND is not signalled, but
its item is neither requeued nor dead-lettered.

Dead letters: `queue failed` lists them in the order of their node names, not of their failures.
`queue retry PATH ITEM...` and `queue discard PATH ITEM...` act only on the named ones. ITEM is a
path that `queue failed` prints, or its last component. If one is unknown, nothing is changed and
the exit status is 1.

Confirmation: on a `production` server, `remove` and `discard` ask for confirmation. Without a
terminal, --yes is required.

Empty input: with no words after --, and without --all, `put`, `remove`, `retry` and `discard` change
nothing and exit with status 0. So with `xargs`, put -- before the names: `queue retry PATH` alone
retries all dead letters. Standard input or an @FILE that is empty or only a line end is an error;
'' adds an empty item.

Lines: `put --lines` removes each LF or CRLF and a leading UTF-8 byte-order mark, and skips empty
lines. Without any lines, it exits with status 0. An error ends it, and says how many were added.

ACLs: a new item gets the default ACL: ZKLUA_ACL, or `acl` in rc.lua. Without one it is open to all
clients, so `put` refuses a restricted queue. A dead letter or a requeued item is as restricted as
the item; copying an ACL with passwords needs the permission a on it.

Unreadable dead letters: `failed` marks those that you may not read, and `retry` and `discard` skip
them. They finish the others, and then exit with status 1.

An ID has 1 to 200 bytes. For a duplicate, `put --id` prints the path of the existing item and exits
with status 75.

Without COMMAND, `take` prints the item and removes it from the queue. With --all, it adds a
newline to each item that does not end in one.

Exit status: for `take`, that of COMMAND's last run; 75 if no item was available, and 124 if the last
run exceeded --timeout. For zklua's own failures, all actions use the statuses in `help lock`.

The nodes of an empty queue remain. For short-lived queues, give --container to every command that
uses them, so that the server deletes these nodes.]],
  status = hold.status,
  complete = function(_, place)
    return place == 1 and sorted_keys(ACTIONS) or {}
  end,

  run = dialect.checked("queue", container.with_option(function(sh, args)
    local action = ACTIONS[args.action]
    if not action then
      return nil, ("queue: unknown action %q: expected %s"):format(args.action, ACTION_NAMES), "USAGE"
    end
    local problem = read_options(args)
    if problem then
      return nil, "queue: " .. problem, "USAGE"
    elseif args.command and args.action == "take" then
      return work(sh, args, args.wait_seconds)
    elseif args.is_verbatim and not args.data[1] then -- an empty list, as from xargs without input
      return true
    end
    local client, message, code = hold.client(sh, args.wait)
    if not client then
      return nil, message, code
    end
    return action(sh, client, sh:path(args.path), args, args.wait_seconds)
  end)),

  text = function(record, args, sh)
    if args.action == "put" or args.action == "remove" then
      return record.path
    elseif args.action == "take" then
      return record.data, not sh.screen.tty and values.ends_itself(record.data, args.all)
    end
    return ("%s\t%s\t%s"):format(record.path, record.reason or "(no permission)", record.data or "")
  end,
}
