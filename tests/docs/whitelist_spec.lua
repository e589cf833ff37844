-- The manual, the help and the messages all recommend one 4lw.commands.whitelist line.
local files = require("support.file")
local words = require("zklua.cli.admin.words")

-- These write a zoo.cfg, whose defaults are not advice.
local GENERATORS = { ["src/main/server/playground_folders.c"] = true, ["src/main/server/to_ensemble.c"] = true }

describe("the recommended whitelist #once", function()
  it("is the same line everywhere", function()
    assert.equal("4lw.commands.whitelist=srvr,ruok,mntr,conf,cons,dump,wchs,wchc,rate,slow", words.WHITELIST)
    local others, count = {}, 0
    local pipe = assert(io.popen("find README.md SECURITY.md docs scripts -name '*.md'; "
      .. "find lua src page -name '*.lua' -o -name '*.[ch]' -o -name '*.js'"))
    for path in pipe:lines() do
      for line in (GENERATORS[path] and "" or files.read(path)):gmatch("4lw%.commands%.whitelist *= *[%w,*]*") do
        count = count + 1
        others[#others + 1] = line ~= words.WHITELIST and path .. ": " .. line or nil
      end
    end
    pipe:close()
    assert.equal("", table.concat(others, "\n"))
    assert.is_true(count > 1, "the manual does not show the line")
  end)
end)
