-- The executable under `ulimit -v`.
local program = require "support.program"

describe("with little memory, zklua #once", function()
  -- Standard input is one endless line. It starts as text, because a leading NUL is refused at once.
  local function run(line)
    local result = program.run({ "sh", "-c",
      'ulimit -v 120000; { printf ab; cat /dev/zero; } 2>/dev/null | "$0" -s memory: ' .. line, program.zklua() })
    return { result.code, result.stderr }
  end

  for _, line in ipairs({
    [[-e 'local text = ("x"):rep(1e9)']],
    [[-e 'zk.spawn(string.rep, "x", 1e9):wait()']],
    [[-e 'Most = ("x"):rep(3e7); pcall(function() return Most .. Most .. Most .. Most end)]]
      .. " while true do All = { All, Most:sub(1, 200) } end'",
    "-", "", "--request-max 1G set /a @/dev/zero",
  }) do
    it(("prints one line for `%s` #heavy"):format(line), function()
      assert.same({ 1, "zklua: not enough memory\n" }, run(line))
    end)
  end

  it("lets a program catch the error", function()
    assert.same({ 0, "" }, run([[-e 'assert(not pcall(string.rep, "x", 1e9))']]))
  end)

  for name, call in pairs({
    ["standard output"] = '{ "sh", "-c", "echo $$ >PID; exec yes" }, { limit = math.huge }',
    ["standard error"] = '{ "sh", "-c", "echo $$ >PID; exec yes >&2" }, { limit = math.huge, stderr = "capture" }',
    ["the result"] = '{ "sh", "-c", "echo $$ >PID; exec head -c 60000000 /dev/zero" }',
  }) do
    it("fails zk.run, stops its child and releases the lock if there is no room for " .. name .. " #heavy", function()
      local pid_file = os.tmpname()
      finally(function() os.remove(pid_file) end)
      local result = run(([[-e 'local lock = zk.connect():lock("/l")
        local _, _, message, code = lock:with(function() return zk.run(%s) end)
        assert(not require("luv").kill(assert(io.open("%s")):read("n"), 0) and lock:try())
        io.stderr:write(code, "\n", message)']]):format(call:gsub("PID", pid_file), pid_file))
      assert.same({ 0, "ENOMEM\nENOMEM: not enough memory for the output of sh; set a lower `limit` (run)" }, result)
    end)
  end

  it("refuses an endless file by its limit #heavy", function()
    assert.same({ 2, "zklua: /dev/zero is larger than the limit of 16777216 bytes\n" }, run("reconfig -f /dev/zero"))
    assert.same({ 1, "zklua: /dev/stdin, line 1: the record is longer than the limit of 419430400 bytes; "
      .. "a larger --request-max raises it; nothing was written\n" }, run("load /dev/stdin /a"))
  end)
end)
