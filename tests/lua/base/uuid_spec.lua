local uuid = require("zklua.base.uuid")

describe("a unique id", function()
  it("is 32 digits, or 36 characters with dashes", function()
    assert.matches("^" .. ("%x"):rep(32) .. "$", uuid(false))
    local groups = {}
    for _, size in ipairs({ 8, 4, 4, 4, 12 }) do
      groups[#groups + 1] = ("%x"):rep(size)
    end
    assert.matches("^" .. table.concat(groups, "%-") .. "$", uuid(true))
    assert.not_equal(uuid(true), uuid(true))
  end)
end)
