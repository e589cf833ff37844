-- Runs the examples of the API reference, each against a new in-process server. There are too many to start an
-- interpreter for each, as docs_spec.lua does for the other pages. `-->` comments state what an example prints.
local check = dofile("tools/check_docs.lua")
local patience = require("support.patience")
local zk = require("zklua")

local blocks = {}
for _, block in ipairs(check.all_blocks()) do
  if block.page:find("^docs/reference/api[./]") or block.page == "docs/reference/api-sim.md" then
    blocks[#blocks + 1] = block
  end
end

-- The globals of an example. Every connection goes to `server`, and printed lines are appended to `printed`.
local function environment(server, printed)
  local library = setmetatable({
    connect = function(_, options) return server:client(options) end,
  }, { __index = zk })
  return setmetatable({
    zk = library,
    c = server:client(),
    require = function(name) return name == "zklua" and library or require(name) end,
    print = function(...)
      local words = {}
      for i = 1, select("#", ...) do
        words[i] = tostring((select(i, ...)))
      end
      printed[#printed + 1] = table.concat(words, " ")
    end,
  }, { __index = _G, __newindex = function(_, name) error("the example sets the global " .. name, 2) end })
end

describe("the API reference", function()
  it("has every example of lua/library", function()
    local _, count = (check.read_file("lua/library/zklua.lua") .. check.read_file("lua/library/sim.lua"))
      :gsub("\n%-%-%- ```lua", "")
    assert.equal(count + 1, #blocks) -- the index has one of its own
  end)
end)

describe("the example at", function()
  after_each(function()
    table.remove(zk.layouts) -- one example adds a layout
  end)

  for _, block in ipairs(blocks) do
    it(("%s:%d runs"):format(block.page, block.line), patience.test(function()
      local printed, expected = {}, {}
      local code = ("\n"):rep(block.line - 1) .. block.code
      assert(load(code, "=" .. block.page, "t", environment(zk.server(), printed)))()
      for line in block.code:gmatch("%-%-> ([^\n]*)") do
        expected[#expected + 1] = line
      end
      if expected[1] then
        assert.same(expected, printed)
      end
    end))
  end
end)
