local difference = require "zklua.cli.display.difference"
local each_change = require "zklua.cli.verbs.hold.each_change"
local hold = require "zklua.cli.verbs.hold.run"
local output = require "zklua.cli.verbs.trees.watch.output"
local recheck = require "zklua.client.mirror.recheck"
local retry = require "zklua.contender.retry"
local utf8 = require "zklua.base.utf8"
local visible = require "zklua.cli.display.visible"

local RETRY = 1 -- seconds between attempts at a read that is refused

-- The node and its children as they are now: { data, children }, empty when it is absent.
local function read(client, path)
  local data, stat, code = client:get(path)
  if not data then
    return code == "NONODE" and {} or nil, stat, code
  end
  local names, message, why = client:children(path)
  if not names and why ~= "NONODE" then
    return nil, message, why
  end
  return { data = data, children = names, stat = stat }
end

-- Whether the node differs from a reading although no watch has fired: see client/mirror/recheck.lua.
local function has_missed(client, path, last)
  local stat, _, code = client:exists(path, { fail_fast = true })
  if not stat or not last.stat then
    return code == "NOAUTH" or stat ~= nil and (stat or nil) ~= last.stat
  end
  return stat.mzxid ~= last.stat.mzxid or stat.pzxid ~= last.stat.pzxid
end

-- The names that one list has and the other has not.
local function only(list, other)
  local there, missing = {}, {}
  for _, name in ipairs(other or {}) do
    there[name] = true
  end
  for _, name in ipairs(list or {}) do
    if not there[name] then
      missing[#missing + 1] = name
    end
  end
  return missing
end

-- Emits what is different between two readings.
local function compare(sh, path, old, new)
  if old.data ~= new.data then
    local change = not old.data and "created" or not new.data and "deleted" or "changed"
    sh:emit({ path = path, change = change, from = old.data, to = new.data })
  end
  local added, removed = only(new.children, old.children), only(old.children, new.children)
  if new.data and (added[1] or removed[1]) then
    sh:emit({ path = path, change = "children", added = added, removed = removed })
  end
end

local function watch_one(sh, client, path)
  local stream, message, code = client:watch(path)
  if not stream then
    return nil, message, code
  end
  local last, problem -- the last reading, and the code of the failure since
  last, message, code = read(client, path)
  while last do
    local event
    event, message, code = stream:next(problem and RETRY or recheck.INTERVAL)
    if not event and (code ~= "TIMEOUT" or sh.runtime:current():interrupted()) then
      break
    elseif event and event.type == "closed" then
      message, code = ("%s: the watch on %s was closed"):format(event.code, path), event.code
      break
    elseif event or problem or has_missed(client, path, last) then
      local now, why, what = read(client, path)
      if now then
        compare(sh, path, last, now)
      elseif what ~= "NOAUTH" and not retry.passes(client, what) then
        message, code = why, what
        break
      elseif what ~= problem then
        sh:note(why .. "; retrying", true)
      end
      last, problem = now or last, what
    end
  end
  stream:close()
  return nil, message, code
end

local function watch_all(sh, client, path)
  local cache = client:cache(path)
  local ok, message, code = cache:ready()
  if not ok then
    cache:close()
    return nil, message, code
  end
  local known, first = {}, true
  for change in cache:changes() do
    local function tell(relative, data)
      local full = relative == "/" and path or path == "/" and relative or path .. relative
      local old = known[relative]
      known[relative] = data
      if not first and old ~= data then
        sh:emit({ path = full, change = not data and "deleted" or old and "changed" or "created", from = old,
          to = data })
      end
    end
    if change.type == "snapshot" then
      local there = {}
      for _, node in ipairs(change.nodes) do
        there[node.path] = true
        tell(node.path, node.data)
      end
      for relative in pairs(known) do
        if not there[relative] then
          tell(relative, nil)
        end
      end
      first = false
    elseif change.type == "closed" then
      return nil, ("%s: the session has ended"):format(change.code), change.code
    elseif not change.code then -- else the node cannot be read, which the cache logs; it was not deleted
      tell(change.path, change.type ~= "removed" and change.data or nil)
    end
  end
  return sh.runtime:sleep(0)
end

local SIGNS = { created = "+", deleted = "-", changed = "!", children = "/", written = ">" }

local function is_line(data)
  return utf8.is_valid(data) and not data:find("\n.")
end

return {
  summary = "print each change to a node, or run a command on each change",
  arguments = { { "PATH", "the node; it need not exist" } },
  command = "COMMAND?",
  options = {
    { "-R --recursive", "watch the whole subtree" },
    { "-i --initial", "also run COMMAND once at startup",
      only = { "with a command after --", function(args) return args.command end } },
    { "--output FILE", "keep the node's data in FILE, replacing it atomically; not with -R",
      overridden_by = { "--recursive" }, selects = true },
    { "--check COMMAND", "replace FILE only if this shell command accepts the new content in $ZKLUA_FILE",
      requires = "--output" },
    { "--check-timeout TIME", "kill a check after TIME, and count it as failed (default: 30s)", requires = "--check" },
  },
  details = [[
watch /app/config      + created, - deleted, ! data changed, / children changed
watch --json -R /app   {"change":"changed","from":...,"path":...,"to":...}

Rapid changes may be merged, but the latest state is always reported. COMMAND receives the data on
standard input, the path in ZKLUA_PATH, and the data version in ZKLUA_VERSION (empty if the node
does not exist). Without --output, a failed run is reported and not retried. Without -R, a change of
the children does not run COMMAND.

watch --output app.conf /app/config -- systemctl reload app

With --output, zklua waits for ZooKeeper, and leaves FILE alone while the node is missing or
unreadable. A node that was created without data and never set does not empty an existing FILE;
`set PATH ''` does. COMMAND runs when FILE's content changes, and is retried until it succeeds. Until
then, .FILE.pending exists beside FILE.

File attributes: links are followed, and extended attributes are kept. FILE is not replaced if its
owner or mode cannot be kept, or if it is a mount point.

File mode: a new FILE gets mode 0600, or follows the umask if the node's ACL lets `world` read. An
existing FILE keeps its mode, even if the ACL changes. To choose its readers, create FILE first.

Several watchers: if they share FILE, each runs its own COMMAND. Give them -i, or a watcher that
restarts can miss a change.

watch --output app.json --check 'python3 -m json.tool "$ZKLUA_FILE"' /app/config

With --check, data that differs from FILE's content is first written to a temporary file. /bin/sh
runs the check with that file as its standard input, its absolute path in ZKLUA_FILE, and with
ZKLUA_PATH and ZKLUA_VERSION. FILE gets the node's data, even if the check edits the temporary file.

Failed checks: FILE stays, COMMAND does not run for that version, and one error is logged, with the
last 2000 bytes of the check's output. --json also prints a record with "change":"rejected". To
repeat the check, set the same data again, or restart zklua.

The temporary file is .zklua-RANDOM.FILE, beside FILE or the target of its link, and has FILE's mode
and owner. It is removed after the check, or when zklua is killed. It can remain if all of zklua's
processes are killed at once, as in a power loss.

watch -R -i /services -- sh -c 'echo "$(wc -l) nodes"'

With -R, the subtree is kept in memory. COMMAND receives one line of JSON for each node, sorted by
path: {"data":...,"path":...}, with "data_base64" for binary data.]],

  status = function(words)
    for _, word in ipairs(words) do
      if word == "--" then
        return hold.status()
      end
    end
  end,

  run = function(sh, args)
    if args.output then
      return output.run(sh, args)
    elseif args.command then
      return each_change.run(sh, args)
    end
    local client, message, code = sh:client()
    if not client then
      return nil, message, code
    end
    return (args.recursive and watch_all or watch_one)(sh, client, sh:path(args.path))
  end,

  text = function(record, _, sh)
    if record.change == "rejected" then
      return nil -- it is logged as an error
    end
    local head = ("%s %s %s"):format(os.date("%H:%M:%S"), SIGNS[record.change],
      sh.screen:paint("path", record.path))
    if record.change == "children" then
      local parts = {}
      for _, name in ipairs(record.added) do
        parts[#parts + 1] = "+" .. visible.line(name)
      end
      for _, name in ipairs(record.removed) do
        parts[#parts + 1] = "-" .. visible.line(name)
      end
      return head .. " " .. table.concat(parts, " ")
    elseif record.change == "written" then
      return ("%s version %d written to %s"):format(head, record.version, visible.line(record.file))
    elseif record.change == "deleted" then
      return head
    elseif record.change == "changed" and is_line(record.from) and is_line(record.to) then
      return ("%s %s -> %s"):format(head, visible.line(record.from), visible.line(record.to))
    end
    local lines = difference.lines(record.from or "", record.to)
    return lines[1] and head .. "\n  " .. visible.text(table.concat(lines, "\n  ")) or head
  end,
}
