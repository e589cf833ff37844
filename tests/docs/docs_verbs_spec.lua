-- The examples in the help of the verbs, which are those of docs/reference/commands.md, and the commands that
-- docs/zh has in the middle of a text: each is run on a small tree, and makes sense there. What it does exactly is
-- for the verbs' own specs.
local apache = require("support.apache")
local check = dofile("tools/check_docs.lua")
local mentions = dofile("tools/mentions.lua")
local places = require("support.local")
local program = require("support.program")
local verbs = require("zklua.cli.verbs")

local LIVE = 124 -- the status of `timeout` for one that goes on
-- An example may meet another tree than its own, and nobody to ask.
local REFUSED = {
  "NODEEXISTS: ", "BADVERSION: ", "RECONFIGDISABLED: ", "nodes? differ", "confirmation required", "with a chroot",
  "%-%-data", "expected a data directory", -- the server here keeps nothing on a disk
  "only the server's superuser",
}

local function is_refused(complaint)
  for _, pattern in ipairs(REFUSED) do
    if complaint:find(pattern) then
      return true
    end
  end
  return false
end

-- What examples speak of.
local TREE = [[
c = zk.connect()
c:ensure("/")
for _, path in ipairs({ "/app/config", "/app/old", "/app/tmp-1", "/app/limit", "/app/name", "/app/icon",
    "/services/db01", "/queue", "/conf" }) do
  c:set(path, '{"new":"db01"}', { create = true })
end
c:tasks("/jobs"):submit("shout", "hello")]]
local FILES = [[
printf '{"new":1}' >config.json; printf 'digest:ann:secret' >.zk-auth; printf 'ann:secret' >.zk-password
chmod 600 .zk-auth .zk-password
mkdir bin; for name in bin/fetchmail bin/systemctl report.sh scheduler.sh send.sh master.sh mail-server; do
  printf '#!/bin/sh\n' >$name; chmod +x $name
done
zklua -s memory: dump / >app.jsonl && cp app.jsonl yesterday.jsonl]]

-- "date | create /a -    what it does" as a shell would have it, or a line of a crontab.
local function command_of(line, names)
  local command = line:gsub("%S  +%S.*$", function(from) return from:sub(1, 1) end)
    :gsub("^[%d*/]+ [%d*/]+ %S+ %S+ %S+ ", ""):gsub("ZKLUA_SERVER=%S+ ", "")
  return (("| " .. command):gsub("| (%S+)", function(word)
    return (names[word] or word:find("^%-")) and "| zklua " .. word or nil
  end):sub(3))
end

describe("an example #once in", function()
  local place, server, address, options, count = nil, nil, nil, nil, 0
  package.path = "./tools/?.lua;" .. package.path
  local reference, names = require("reference.verbs"), {}

  setup(function()
    place = places.new()
    address = "127.0.0.1:" .. apache.unused_port()
    server = program.start({ program.zklua(), "server", "--memory", "--listen", address })
    server:says("serving", "stderr")
    options = { cwd = place.root, env = {
      HOME = place.root, ZKLUA_AUTH = "digest:ann:secret", EDITOR = "true",
      PATH = table.concat({ place.root .. "/bin", program.build(), os.getenv("PATH") }, ":"),
    } }
    program.run({ "bash", "-c", FILES }, options)
  end)

  before_each(function()
    count = count + 1
    options.env.ZKLUA_SERVER = ("%s/%d"):format(address, count)
    assert.equal(0, program.run({ program.zklua(), "-e", TREE }, options).code)
  end)

  teardown(function()
    server:kill("sigterm")
    server:finish()
    place:remove()
  end)

  for _, group in ipairs(verbs.groups()) do
    for _, name in ipairs(group.names) do
      names[name] = true
    end
  end
  local function works(command)
    local result = program.run({ "timeout", "--signal=INT", "0.4", "bash", "-c",
      "set -o pipefail; " .. command:gsub("zk%d:2181[%w:,]*", options.env.ZKLUA_SERVER) }, options)
    assert.is_true(result.code == 0 or result.code == LIVE or is_refused(result.stderr),
      result.code .. ": " .. result.stderr)
  end

  for _, group in ipairs(reference.groups()) do
    for _, one in ipairs(group.verbs) do
      for _, paragraph in ipairs(reference.details(one.name, one.verb)) do
        for line in (paragraph.examples and paragraph.text or ""):gmatch("[^\n]+") do
          local command = command_of(line, names)
          it(("the help of %s works: %s"):format(one.name, command), function()
            works(command)
          end)
        end
      end
    end
  end

  for _, page in ipairs({ "docs/zh/README.md", "docs/zh/patterns.md" }) do
    for _, span in ipairs(mentions.spans(check.read_file(page))) do
      local command = span.code:gsub("^zklua ", "")
      if names[command:match("^(%a+) .*/")] then
        it(("%s:%d works: %s"):format(page, span.line, command), function()
          works("zklua " .. command)
        end)
      end
    end
  end
end)
