local completion = require "zklua.cli.shell.completion"
local desks = require "support.shell"
local verbs = require "zklua.cli.verbs"

describe("completion", function()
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

  it("finds one of many children, and says where there are too many", function()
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
