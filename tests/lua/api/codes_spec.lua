-- The code of a failure, where an error is all that is left of it.
local zk = require("zklua")

local plain_assert = _G.assert -- busted's own raises what it is given in another way

describe("zk.code_of", function()
  it("finds the code of what assert has raised, also with a place in front", zk.test(function()
    local server = zk.server()
    local c = assert(server:client())
    local ok, err = pcall(function() plain_assert(c:get("/a")) end)
    assert.is_false(ok)
    assert.equal("NONODE", zk.code_of(err))
    ok, err = pcall(function() error((select(2, c:get("/a")))) end)
    assert.is_false(ok)
    assert.matches("codes_spec.lua:%d+: NONODE: ", err)
    assert.equal("NONODE", zk.code_of(err))
    server:close()
  end))

  local CASES = {
    { "settings: BUSY: lock /l is held by NONODE: 1", "BUSY" },
    { "[string \"x\"]:3: TIMEOUT: no answer in time\nstack traceback:\n\t[C]: in ?", "TIMEOUT" },
    { "NONODE", nil },
    { "x.lua:3: ENOENT: no such file", nil },
    { "the NONODE: of no failure", nil },
    { "", nil },
    { {}, nil },
  }
  for i, case in ipairs(CASES) do
    it("knows what is a code and what is not: " .. i, function()
      assert.equal(case[2], zk.code_of(case[1]))
    end)
  end
  it("knows none of nil", function()
    assert.is_nil(zk.code_of(nil))
  end)
end)
