-- Every option and argument that takes an integer, at the edges of what can be typed.
local commands = require "support.commands"
local completion = require "zklua.cli.shell.completion"
local program = require "support.program"
local verbs = require "zklua.cli.verbs"

local HUGE, BELOW = "9223372036854775808", "-9223372036854775809"
local HOLDS = { lock = true, semaphore = true, elect = true, once = true, register = true, queue = true,
  task = true }

-- By option: a line with @ for the value, the values that it accepts, and those that are usage errors.
local CASES = {
  ["create --ttl"] = { "create -t @ /a", {}, { "0", HUGE } },
  ["set --version"] = { "set -v @ / x", { "-1" }, { "2147483648", BELOW } },
  ["delete --version"] = { "delete -v @ /a", {}, { "2147483648" } },
  ["setAcl --version"] = { "setAcl -v @ / open", {}, { "2147483648" } },
  ["deleteall --batch"] = { "deleteall -b @ /a", {}, { "0" } },
  ["tree --depth"] = { "tree -L @ /", { BELOW, HUGE }, {} },
  ["find --larger"] = { "find -l @ /", { HUGE }, {} },
  ["find --children"] = { "find -c @ /", { HUGE }, {} },
  ["wait --children"] = { "wait -c @ /", { "-1" }, { HUGE } },
  ["every --times"] = { "every -n @ 1 ls /", { "1" }, { "0", "-1" } },
  ["history --last"] = { "history -n @ /", {}, { HUGE } },
  ["setquota --nodes"] = { "setquota -n @ /a", {}, { "0", HUGE } },
  ["setquota --bytes"] = { "setquota -b @ /a", {}, { HUGE } },
  ["setquota --hard-nodes"] = { "setquota -N @ /a", {}, { HUGE } },
  ["setquota --hard-bytes"] = { "setquota -B @ /a", {}, { HUGE } },
  ["top --times"] = { "-s SERVER top -n @", { "0" }, {} },
  ["top --delay"] = { "-s SERVER top -n 0 -d @", { "1", HUGE }, { "0", "-1" } },
  ["page --port"] = { "page -p @", {}, { "-1", "65536" } },
  ["lock --conflict-exit-code"] = { "lock -n -E @ /a -- true", { "0", "255", "-1" }, { "-256", "256", HUGE } },
  ["lock, without -n"] = { "lock -E @ /a -- true", { "255" }, { "256" } },
  ["lock, repeated"] = { "lock -n -E 1 -E @ /a -- true", {}, { "256" } },
  ["once --conflict-exit-code"] = { "once -n -E @ /a -- true", { "0" }, { "256" } },
  ["semaphore --conflict-exit-code"] = { "semaphore -w 1 -E @ /a 1 -- true", {}, { "256" } },
  ["semaphore N"] = { "semaphore /a @ -- true", { "2147483648" }, { "0", "9007199254740993", HUGE } },
  ["elect --priority"] = { "elect --priority @ /a -- true", {}, { "-1", "1000" } },
  ["elect --fall"] = { "elect --check true --fall @ /a -- true", { HUGE }, { "0" } },
  ["once --tries"] = { "once -t @ /a -- true", { "2147483648" }, { "0", "9007199254740993" } },
  ["register --weight"] = { "register --weight @ a 127.0.0.1:1 -- true", {}, { "-1", "1000001" } },
  ["register --fall"] = { "register --check true --fall @ a 127.0.0.1:1 -- true", { HUGE }, { "0" } },
  ["register --rise"] = { "register --check true --rise @ a 127.0.0.1:1 -- true", { HUGE }, { "0" } },
  ["queue --tries"] = { "queue take -n -t @ /a -- true", {}, { "0", HUGE } },
  ["queue --priority"] = { "queue put -p @ /a x", { "0", "999" }, { "-1", "1000", BELOW } },
  ["queue, for Curator"] = { "queue put --dialect curator -p @ /a x", { "-2147483648" }, { "-2147483649" } },
  ["task --jobs"] = { "task work -j @ /a kind -- true", {}, { "0", HUGE } },
  ["task --tries"] = { "task work -t @ /a kind -- true", {}, { "0", HUGE } },
  ["reconfig --version"] = { "reconfig -v @ -r 1", {}, { "-2", "20000000000001", "10000000000000001" } },
  ["show --at"] = { "show --at @ /", {}, { "100years", "1960-01-01" } },
}

describe("a number on the command line #once", function()
  local shell, server, address

  setup(function()
    shell, server = commands.new(), program.start({ program.zklua(), "server", "--memory", "--port", "0" })
    address = server:says("serving at (127%.0%.0%.1:%d+)", "stderr")
  end)

  teardown(function()
    server:kill("sigterm")
    server:finish()
    shell:close()
  end)

  local function run(line, value)
    local words = {}
    for word in line:gsub("@", value):gsub("SERVER", address):gmatch("%S+") do
      words[#words + 1] = word
    end
    return shell:run(words), words[1]
  end

  it("has a case below for each option and argument N", function()
    for _, name in ipairs(completion.verb_names(verbs.groups())) do
      for _, list in ipairs({ verbs.find(name).options or {}, verbs.find(name).arguments or {} }) do
        for _, declared in ipairs(list) do
          local key = declared[1]:match("(%S+) N$") or declared[1]:match("^(N)%p?$")
          assert(not key or CASES[name .. " " .. key], ("no case for %s %s"):format(name, declared[1]))
        end
      end
    end
  end)

  for name, case in pairs(CASES) do
    it("works or is a usage error that names the range: " .. name .. (#case[2] == 0 and "" or " #heavy"), function()
      for _, value in ipairs(case[2]) do
        local result = run(case[1], value)
        assert.equal(0, result.code, result.stderr)
      end
      for _, value in ipairs(case[3]) do
        local result, command = run(case[1], value)
        assert.equal(HOLDS[command] and 64 or 2, result.code, result.stderr)
        assert.matches("invalid [^\n]*: expected [^\n]*%d", result.stderr)
      end
    end)
  end

  it("gives a time in the distant past as an integer", function()
    assert.same({ ms = -2 ^ 53 }, require("zklua.cli.shell.moment").read(HUGE .. "d"))
  end)

  it("stores a quota above 2^53 exactly", function()
    assert.matches("bytes=9223372036854775807", shell:run({
      stdin = "create /a\nsetquota -b 9223372036854775807 /a\nget /zookeeper/quota/a/zookeeper_limits\n" }).stdout)
  end)
end)
