-- A command fails with a message and a status if the server refuses a write. Each row runs once to list its writes, and
-- then again for each of them, with only that write refused. refused_file_spec.lua does the same for local files.
local acl_text = require("zklua.client.acl_text")
local commands = require("support.commands")
local patience = require("support.patience")
local program = require("support.program")
local refusing_proxy = require("support.refusing_proxy")
local verbs = require("zklua.cli.verbs")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local OWN_ACL = "world:anyone:cdrwa,ip:127.0.0.1:r" -- a copy sets such an ACL after it has created the children

-- Returns a function that creates these nodes below a root, each with its path as data.
local function nodes(list, acl)
  return function(c, root)
    for path in list:gmatch("%S+") do
      assert(c:create(root .. path, path, { acl = acl and assert(acl_text.parse(acl)) }))
    end
  end
end

local function quota(c, root)
  local parent = assert(c:create("/zookeeper/quota" .. root, ""))
  assert(c:create(parent .. "/zookeeper_limits", "count=9,bytes=9"))
  assert(c:create(parent .. "/zookeeper_stats", "count=0,bytes=0"))
end

local function other_acl_and_data(c, root)
  nodes("/a", "world:anyone:rwa")(c, root)
  nodes("/b")(c, root)
end

local function items(c, root)
  local paths = assert(c:queue(root .. "/q"):put_all({ "one", "two" }))
  return { FIRST = paths[1], SECOND = paths[2] }
end

local function item_with_id(c, root)
  assert(c:queue(root .. "/q"):put("one", { id = "one" }))
end

local function dead_letters(c, root)
  items(c, root)
  local queue = c:queue(root .. "/q")
  assert(assert(queue:take()):fail("on purpose"))
  assert(assert(queue:take()):fail("on purpose"))
  queue:close()
  return { FIRST = assert(queue:failed())[1].path }
end

local function lock_holder(c, root)
  assert(c:lock(root .. "/l"):acquire())
end

local function static_leader(c, root)
  assert(c:election(root .. "/e", { mode = "static" }):latch())
end

local function candidates(c, root)
  assert(c:election(root .. "/e", { id = "first" }):latch())
  local second = c:election(root .. "/e", { id = "second" })
  zk.spawn(second.latch, second)
  patience.eventually(zk, function() return #assert(second:candidates()) == 2 end)
end

-- Patterns of the writes whose refusal is no failure, and why.
local ELECT = { ["^delete "] = "the end of the session deletes the leader's node anyway",
  ["^set_acl "] = "the leader's confirmation only spares the standbys a wait" }
local MEMBER = { ["^delete "] = "the end of the session deletes the node anyway",
  ["^set "] = "it marks the node just before its deletion" }
local ONCE = { ["^delete .*lock%-%d+$"] = "the end of the session deletes the holder's node anyway",
  ["^set /o/runs$"] = "the settings are only for listings", ["/zklua%-starts$"] = "the starts are only for copies" }
local QUEUE = { ["^set /q"] = "a consumer may lack the permission to mark the queue: see queue/generation.lua",
  ["worker$"] = "the worker's node is deleted after an idle second, and the claim fails without it" }

-- The command, in which a word in capitals is a value; a function that prepares the nodes, and may return values; and
--   ignores       the writes whose refusal is no failure
--   only          the write to refuse, for a command that cannot succeed here, or whose other writes have a row
--   each          refuses each operation of a transaction instead of the last: a refused one is repeated in parts
--   prints_first  the output rightly comes before the write
--   piped         the command is a line on standard input, and a line that succeeds follows
--   message       instead of NOAUTH
local ROWS = {
  { "create --parents ROOT/a/b x" },
  { "set --create ROOT/a/b x" },
  { "delete --if-exists ROOT/a ROOT/b", nodes "/a /b" },
  { "deleteall --if-exists ROOT/a ROOT/b", nodes "/a /a/x /a/y /b", each = true },
  { "ensure ROOT/a/b ROOT/c" },
  { "edit ROOT", only = "set " },
  { "edit --yes ROOT", editor = "bin/zklua -s DIRECT set ROOT other; sed -i s/old/new/" }, -- after a conflict
  { "setAcl ROOT read", only = "set_acl " },
  { "setAcl --recursive ROOT read", nodes "/a" },
  { "setquota -n 5 ROOT" },
  { "setquota -b 5 ROOT", quota, only = "set /zookeeper/quota/zookeeper_limits" },
  { "delquota ROOT", quota },
  { "--compat delquota -n ROOT", quota, only = "set /zookeeper/quota/zookeeper_limits",
    message = "Insufficient permission" },
  { "cp ROOT/a ROOT/b/c", nodes("/a /a/x0000000001", OWN_ACL) }, -- also raises the sequence counter
  { "cp --overwrite --yes ROOT/a ROOT/b", other_acl_and_data },
  { "mirror --yes ROOT/a ROOT/b", nodes "/a /a/new /b /b/old", each = true },
  { "load dump ROOT/a" },
  { "restore /a/b --at 0x3 --data data --to CHROOT" },
  { "lock ROOT/l -- echo started" },
  { "semaphore ROOT/s 2 -- echo started" },
  { "elect ROOT/e -- echo started", ignores = ELECT },
  { "member ROOT/m x -- echo started", ignores = MEMBER },
  { "register web h:80 --path ROOT -- bin/zklua wait ROOT/web/h:80", ignores = MEMBER },
  { "register web h:80 --path ROOT", only = "create /web/h:80" },
  { "once ROOT/o -- true", ignores = ONCE },
  { "queue put ROOT/q one two" },
  { "queue put --id x ROOT/q one", only = "create /q/qn-" },
  { "queue take -n --all ROOT/q", items, ignores = QUEUE, prints_first = true },
  { "queue take -n ROOT/q -- true", items, ignores = QUEUE },
  { "queue take -n --all ROOT/q -- true", items, only = "delete /q/qn-0000000001" },
  { "queue take -n --drain 9 ROOT/q -- true", items, only = "delete /q/qn-0000000000" },
  { "queue take -n --tries 1 ROOT/q -- true", items, only = "create /q-tries/qn-0000000000" },
  { "queue take -n --tries 1 ROOT/q -- false", items, only = "create /q-failed/qn-0000000000" },
  { "queue remove ROOT/q FIRST SECOND", items, ignores = QUEUE },
  { "queue remove --id one ROOT/q", item_with_id, only = "delete /q/qn-0000000000" },
  { "queue retry ROOT/q", dead_letters },
  { "queue discard ROOT/q FIRST", dead_letters },
  { "task submit ROOT/t kind x" },
  { "task work ROOT/t kind -- true", only = "create /t/Tasks" },
  { "task retry --all ROOT/t", nodes "/t /t/Tasks /t/Status /t/Status/a /t/Failed /t/Failed/a" },
  { "task remove ROOT/t a", nodes "/t /t/Tasks /t/Tasks/a" },
  { "locks --break --yes ROOT/l", lock_holder },
  { "elections --break --yes ROOT/e", static_leader },
  { "elections --appoint second ROOT/e", candidates },
  { "expire --yes 0x1", only = "delete /zookeeper/sessions/0x1" },
  { "reconfig --force --remove 2", only = "reconfig /zookeeper/config" },
  { "every -n 1 1 set ROOT x", only = "set " },
  { "set ROOT x", piped = true, only = "set " },
  { "lock ROOT -- echo started", piped = true, only = "create /_c_ID-lock-" }, -- runs in another process
}

local function is_ignored(row, write)
  for pattern in pairs(row.ignores or {}) do
    if write.name:find(pattern) then
      return true
    end
  end
  return write.name:find(" /zookeeper/zklua%-") ~= nil -- accompanies another write, to make that repeatable
end

-- Whether the write creates the parent of a later one, which then cannot succeed either.
local function is_parent(write, requests, index)
  local path = write.name:match("^create (.*)")
  for i = index + 1, path and #requests or 0 do
    for _, later in ipairs(requests[i]) do
      if later.name:find("create " .. path .. "/", 1, true) == 1 then
        return true
      end
    end
  end
end

local function writes_to_refuse(row, requests)
  local list = {}
  for index, request in ipairs(requests) do
    local first = #list + 1
    for _, write in ipairs(request) do
      if not is_ignored(row, write) and not is_parent(write, requests, index) then
        list[row.each and #list + 1 or first] = write
      end
    end
  end
  return list
end

local function count_lines(text)
  return select(2, text:gsub("\n", ""))
end

describe("a refused write", function()
  it("has a row for each command, action and option that writes", function()
    local function check(pattern)
      for _, row in ipairs(ROWS) do
        if (row[1] .. " "):find("^" .. pattern .. " ") then
          return
        end
      end
      error("add a row that matches " .. pattern)
    end
    for _, group in ipairs(verbs.groups()) do
      for _, name in ipairs(group.names) do
        local verb = verbs.find(name)
        if verb.writes then
          check(name)
        end
        if type(verb.writes) == "function" then
          for _, action in ipairs(verb.complete and verb.complete(nil, 1) or {}) do
            if verb.writes({ action = action }) then
              check(name .. " " .. action)
            end
          end
          for _, option in ipairs(verb.writes({}) and {} or verb.options) do
            local long = option[1]:match("%-%-(%S+)")
            if verb.writes({ [long:gsub("%-", "_")] = true }) then
              check(name .. " .*%-%-" .. long:gsub("%-", "%%-"))
            end
          end
        end
      end
    end
  end)

  describe("#once fails", function()
    local server, proxy, shell, c
    local runs = 0

    setup(function()
      shell = commands.new()
      server = zkserver.serve({ program.zklua(), "server", "--data", shell.folder .. "/data", "--port", "0" })
      c = assert(zk.connect(server.connect_string))
      nodes("/a /a/b", OWN_ACL)(c, "")
      assert.equal(0, shell:run({ "-s", server.connect_string, "dump", "--no-acl", "/a", "dump" }).code)
      c:close()
      server:stop() -- it has only written the sources for `load` and `restore`
      server = zkserver.serve({ program.zklua(), "server", "--memory", "--port", "0" })
      c, proxy = assert(zk.connect(server.connect_string)), refusing_proxy.start(server)
      shell.server = proxy.connect_string
    end)

    teardown(function()
      c:close()
      proxy:stop()
      server:stop()
      shell:close()
    end)

    -- Runs the row below a new root. With --json, nearly every command prints a line for each success.
    local function run(row, refused)
      runs = runs + 1
      local root = assert(c:create("/run" .. runs, "old"))
      local values = row[2] and row[2](c, root) or {}
      values.ROOT, values.CHROOT, values.DIRECT = root, proxy.connect_string .. root, server.connect_string
      local text, editor = row[1]:gsub("%u+", values), (row.editor or "sed -i s/old/new/"):gsub("%u+", values)
      local line = { "--json", env = { VISUAL = editor, TMPDIR = shell.folder },
        stdin = row.piped and text .. "\ncd /\n" }
      for word in (row.piped and "" or text):gmatch("%S+") do
        line[#line + 1] = word
      end
      proxy:begin(function(kind, path)
        return kind .. " " .. path:gsub(root, ""):gsub("_c_" .. ("[%x-]"):rep(36), "_c_ID")
      end, refused)
      return shell:run(line)
    end

    local function check_refusal(row, write, lines_max)
      local result = run(row, write)
      local what = ("with %q refused: %s%s"):format(write.name, result.stdout, result.stderr)
      assert.is_true(proxy.refusals > 0, "the write was not sent " .. what)
      assert.same({ 1, 0 }, { result.code, result.signal }, what)
      assert.matches(row.message or "NOAUTH: ", result.stderr, 1, true)
      assert.is_true(row.prints_first or count_lines(result.stdout) <= lines_max, "success is reported " .. what)
    end

    for _, row in ipairs(ROWS) do
      it(row[1] .. (row.piped and " from standard input" or ""), function()
        if row.only then
          return check_refusal(row, { name = row.only, nth = 1 }, 0)
        end
        local success = run(row)
        assert.equal(0, success.code, success.stderr)
        local writes = writes_to_refuse(row, proxy.applied)
        assert.is_not_nil(writes[1], "the command wrote nothing")
        for _, write in ipairs(writes) do
          check_refusal(row, write, math.max(count_lines(success.stdout) - 1, 0))
        end
      end)
    end
  end)
end)
