local acl_text = require "zklua.client.acl_text"
local get = require "zklua.cli.verbs.nodes.get"
local json = require "zklua.cli.display.json"
local moment = require "zklua.cli.shell.moment"
local pasts = require "zklua.cli.shell.past"
local values = require "zklua.cli.display.values"

local function list_of(acl)
  local list = {}
  for i, entry in ipairs(acl) do
    list[i] = { scheme = entry.scheme, id = entry.id, perms = acl_text.perms(entry) }
  end
  return list
end

-- What is known of a node; or nil, message, CODE.
local function record_of(past, client, path, args)
  local data, stat, code = client:get(path)
  if code == "NONODE" then
    return past:missing(path)
  elseif not data then
    return nil, stat, code
  end
  local null, acl, message = stat.null, nil, nil
  stat.null = nil -- `data` says so
  if args.acl then
    acl, message, code = client:get_acl(path)
    if not acl then
      return nil, message, code
    end
  end
  local kind = past:kind(path)
  return { path = path, data = null and json.null or data, stat = stat, acl = acl and list_of(acl),
    container = kind == "container" or nil, ttl = tonumber(kind) }
end

return {
  summary = "print the data of nodes as of an earlier time",
  arguments = { { "PATH+", "the nodes to read" } },
  options = {
    pasts.OPTIONS[1], pasts.OPTIONS[2],
    { "-s --stat", "also print each node's stat (metadata) at that time" },
    { "-a --acl", "also print each node's ACL at that time" },
    { "-b --base64", "print the data as base64" },
    { "-x --hex", "print the data as a hex dump" },
    { "--as VIEW", "display as text, json or bytes (default: detected on a terminal, bytes in a file or pipe)",
      choices = { "text", "json", "bytes" } },
  },
  details = [[
show /app/config --at "yesterday 10:42"
show /app/config --at 10:42 --data /var/lib/zookeeper > config

`show` reads the snapshots and transaction logs in a data directory of Apache ZooKeeper or zklua
server. The server may be running or stopped, and nothing is modified. --at is required. A message
on standard error reports how far back the retained history reaches.

`restore`, `history`, `at` and `find --newer` also take these formats. A date and time may be
"2026-12-20 10:42:07.250", "20 Dec 2026", 20261220T104207Z, or what `date`, `date -R` and systemd
print in US or British English. Without a zone such as Z or +01:00, TZ applies. A time of day, such
as 10:42 or "3:15 pm", means the most recent one. In an age, such as "3 months ago", a month is 30
days and a year 365. Except in `find`, a 10-digit number is seconds since 1970, and a 13-digit one
milliseconds. A zxid is 0x1a2b, or "zxid 6699" in decimal.

An ambiguous or nonexistent time is rejected. A time in whole seconds means the start of that
second: to include a change that `stat` or `history` shows, give its zxid.

Use `at` to run other commands on historical data, `restore` to restore nodes, and `history` to see
who changed them.]],

  words = moment.words,

  run = function(sh, args)
    if args.as and not values.VIEWS[args.as] then
      return nil, ("invalid --as %q: expected text, json or bytes"):format(args.as), "USAGE"
    end
    local past, message, code = pasts.open(sh, args)
    if not past then
      return nil, message, code
    end
    return past:during(sh, sh.each, sh, args.path, function(client, path)
      local record, why, reason = record_of(past, client, path, args)
      if record and not args.stat and sh:is_alone(record) and record.stat.mtime > 0 then
        sh:note(("%s: version %d, changed %s"):format(path, record.stat.version,
          moment.text(record.stat.mzxid, record.stat.mtime)))
      end
      return record, why, reason
    end)
  end,

  text = function(record, args, sh)
    local text, ends_itself = get.text(record, args, sh)
    if record.acl then
      return ("%s\n%s"):format(text, acl_text.format(record.acl))
    end
    return text, ends_itself
  end,
}
