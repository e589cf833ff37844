local command_line = require "zklua.cli.runner.command_line"
local completion = require "zklua.cli.shell.completion"
local desks = require "support.shell"
local program = require "support.program"
local program_options = require "zklua.cli.shell.program_options"
local shell_verbs = require "zklua.cli.shell.verb"
local sorted_keys = require "zklua.base.sorted_keys"
local verbs = require "zklua.cli.verbs"

-- The options that a help text describes, sorted.
local function described(help)
  local names = {}
  for name in help:gmatch("\n  (%-[%w-]+)") do
    names[name] = true
  end
  return sorted_keys(names)
end

describe("completion", function()
  it("knows the global options of the help, and which of them take a value", function()
    local first = {}
    for _, option in ipairs(program_options.GLOBAL) do
      local names, value = shell_verbs.names_of(option)
      first[names[1]] = true
      for _, name in ipairs(names) do
        assert.equal(value and name .. " requires a value", (select(2, command_line.read({ name }))))
      end
    end
    assert.same(described(command_line.HELP), sorted_keys(first))
  end)

  it("knows the options in the help of the server #once", function()
    assert.same(described(program.run({ program.zklua(), "server", "--help" }).stdout), program_options.SERVER)
  end)

  it("offers only option values that the help describes", function()
    local count = 0
    for _, name in ipairs(completion.verb_names(verbs.groups())) do
      for _, option in ipairs(verbs.find(name).options or {}) do
        for _, choice in ipairs(option.choices or {}) do
          count = count + 1
          assert.matches(choice, option[2], 1, true)
        end
      end
    end
    assert.is_true(count > 0)
  end)

  it("escapes a node's name in a Lua string", function()
    local desk = desks.new()
    assert(desk.client:create([[/a"'\/b"]], "", { parents = true }))
    for before, expected in pairs({
      ['c:get("/a'] = [[/a\"'\\/]], ["c:get('/a"] = [[/a"\'\\/]], [ [[c:get("/a\"'\\/]] ] = [[/a\"'\\/b\"]],
    }) do
      assert.equal(expected, require("zklua.cli.console.names").find(desk.shell, {}, before):choose())
    end
  end)

  it("offers the servers of rc.lua, and in the console neither global options nor `server`", function()
    local sh = desks.new({ settings = { servers = { prod = "zk1:2181" } } }).shell
    local function choose(line, is_shell)
      return (completion.find(sh, verbs.groups(), line, is_shell):choose(sh.screen))
    end
    assert.same({ "prod ", "--server=prod " }, { choose("-s p", true), choose("--server=p", true) })
    assert.equal("services ", choose("serv"))
    assert.is_nil(choose("--se"))
  end)

  it("goes on in the line of a verb that another one runs", function()
    local desk = desks.new()
    assert(desk.client:create("/shop"))
    for line, wanted in pairs({ ["at now tre"] = "tree ", ["at -D /data 10:42 tree /sh"] = "/shop ",
      ["every -n 3 2 ls --js"] = "--json ", ["every --ti"] = "--times " }) do
      local found = completion.find(desk.shell, verbs.groups(), line)
      local word = line:match("%S+$")
      assert.same({ line, #line - #word + 1, wanted }, { line, found.from, (found:choose(desk.shell.screen)) })
    end
  end)

  it("finds one of many children, and says where there are too many #heavy", function()
    local desk = desks.new()
    local client, made = desk.client, 0
    local function grow(count)
      while made < count do
        local transaction = client:transaction()
        for i = made + 1, math.min(made + 1000, count) do
          transaction:create(("/many/%06d"):format(i))
        end
        assert(transaction:commit())
        made = math.min(made + 1000, count)
      end
      desk.shell._children = nil -- what is remembered for a moment
    end
    local function choose(line)
      return completion.find(desk.shell, verbs.groups(), line):choose(desk.shell.screen)
    end
    client:create("/many")
    grow(50000)
    assert.equal("/many/050000 ", (choose("get /many/05")))
    grow(50001)
    assert.same({ nil, "/many has 50,001 children: too many for tab completion" },
      { choose("get /many/05") })
  end)
end)
