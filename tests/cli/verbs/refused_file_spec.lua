-- A command fails with a message and a status if a write to a local file fails. Each row runs once to list its writes,
-- syncs, closes and renames, and then again for each of them, with only that call failing.
local commands = require("support.commands")
local failing_disk = require("support.failing_disk")
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local function old_file(path)
  files.write(path .. "/file", "old")
end

local function hard_link(path)
  old_file(path)
  assert(uv.fs_link(path .. "/file", path .. "/link"))
end

-- The command; a function that prepares the directory; and
--   ignores    a pattern of the calls that may fail: a close after a sync, or of a file that is no longer needed
--   needs      patterns of calls that must occur
--   statuses   instead of 1
--   keeps_old  a failure leaves the old content
--   reports    a pattern of the first call after the command has printed its report
local ROWS = {
  { "dump --yes /a DISK/file", old_file, ignores = "^close ", keeps_old = true,
    needs = { "^write ", "^sync ", "^rename " } },
  { "cp --yes /a @DISK/file", hard_link, ignores = "^close .*%(deleted%)", -- overwritten in place
    needs = { "^write %./file", "^sync %./file", "^close %./file" } },
  { "lock --started-file DISK/file /l -- echo started", statuses = { [64] = true, [126] = true }, empty = true,
    needs = { "^write ", "^close " } },
  { "server --salvage data DISK/out", ignores = "^close .*version%-2/", reports = "zklua%.auth",
    needs = { "^sync .*/snapshot", "^sync .*log%.", "^sync .*/zklua%.auth" } },
  { "server --to-ensemble a,b,c data DISK/out", ignores = "^close .*/myid",
    needs = { "^sync .*/myid", "^sync .*/zoo%.cfg", "^sync .*/snapshot", "^sync .*/zklua%.auth", "^sync %./out$",
      "^sync %.$" } },
}

describe("a command #once", function()
  local server, shell, disk, c

  setup(function()
    shell = commands.new()
    disk = failing_disk(assert(uv.fs_realpath(shell.folder)) .. "/disk")
    server = zkserver.serve({ program.zklua(), "server", "--data", shell.folder .. "/data", "--port", "0",
      "--password-file", shell:file("users", "digest:ann:secret\n") })
    assert.equal(0, shell:run({ "-s", server.connect_string, "--auth", "@users", "create", "/a" }).code)
    server:stop()
    server = zkserver.serve({ program.zklua(), "server", "--memory", "--port", "0" })
    c, shell.server = assert(zk.connect(server.connect_string)), server.connect_string
    assert(c:create("/a", "data"))
  end)

  teardown(function()
    c:close()
    server:stop()
    shell:close()
  end)

  local runs = 0
  local function run(row, nth)
    runs = runs + 1
    uv.fs_rename(disk.path, disk.path .. runs)
    assert(uv.fs_mkdir(disk.path, tonumber("700", 8)))
    if row[2] then
      row[2](disk.path)
    end
    local line = { env = disk:env(nth) }
    for word in row[1]:gmatch("%S+") do
      line[#line + 1] = word:gsub("DISK", disk.path)
    end
    return shell:run(line)
  end

  local function check_failure(row, nth, call, is_reported)
    local result = run(row, nth)
    local what = ("when %q fails: status %d, %s%s"):format(call, result.code, result.stdout, result.stderr)
    assert.is_true((row.statuses or { true })[result.code], what)
    assert.is_truthy(result.stderr:find("Input/output error") or result.stderr:find("i/o error"), what)
    assert.is_true(is_reported or result.stdout == "", what)
    if row.empty and call:find("^close ") then -- a line in the file would mean that the command has started
      assert.equal("", files.read(disk.path .. "/file"), what)
    end
    assert.is_true(not row.keeps_old or files.read(disk.path .. "/file") == "old", what)
  end

  for _, row in ipairs(ROWS) do
    it("fails if it cannot write a local file: " .. row[1], function()
      local success = run(row)
      assert.equal(0, success.code, success.stderr)
      local calls, is_reported = disk:calls(), false
      for _, pattern in ipairs(row.needs) do
        local is_found = false
        for _, call in ipairs(calls) do
          is_found = is_found or call:find(pattern) ~= nil
        end
        assert.is_true(is_found, "no call matches " .. pattern)
      end
      for nth, call in ipairs(calls) do
        is_reported = is_reported or row.reports ~= nil and call:find(row.reports) ~= nil
        -- --to-ensemble writes each server's files in one loop, and a failure for the second must not be forgotten.
        if not (row.ignores and call:find(row.ignores) or call:find("/server%.[13]")) then
          check_failure(row, nth, call, is_reported)
        end
      end
    end)
  end

  local function run_into_full_disk(line, stdin)
    local result = program.run({ "sh", "-c", 'exec "$0" -s "$1" ' .. line .. " >/dev/full", program.zklua(),
      shell.server }, { stdin = stdin, env = { XDG_CONFIG_HOME = shell.folder } })
    assert.equal(1, result.code, line)
    assert.matches("cannot write to standard output: No space left on device", result.stderr, 1, true)
  end

  it("fails if it cannot write to standard output: create, dump and piped commands", function()
    run_into_full_disk("create -s /a/")
    run_into_full_disk("dump /a")
    run_into_full_disk("", "get /a\n")
  end)

  it("fails if it cannot write to standard output: queue take, which leaves the item in the queue", function()
    local item = assert(c:queue("/q"):put("one"))
    run_into_full_disk("queue take -n /q")
    assert.equal("one", (c:get(item)))
  end)
end)
