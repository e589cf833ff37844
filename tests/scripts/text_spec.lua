-- The text of the scripts: its length, its first comment, and the API that the example recipes use.
local check = dofile("tools/check_docs.lua")

local LINES_MAX = 59
local LONGER = { ["scripts/redis_sidecar.lua"] = 102, ["scripts/recipes/ordered_jobs.lua"] = 70,
  ["scripts/recipes/two_phase_commit.lua"] = 70, ["scripts/tarantool.lua"] = 117,
  ["scripts/canary.lua"] = 68 }
local KIT = { create_protected = true, retry = true, wait_until = true }

-- Programs; what nginx runs is tried by nginx_spec.lua.
local function files()
  local pipe = assert(io.popen("find scripts -name '*.lua' -not -path 'scripts/nginx/*' | sort"))
  local names = pipe:read("*a")
  pipe:close()
  return names:gmatch("[^\n]+")
end

for name in files() do
  it(name .. " is short, and says first what it shows", function()
    local lines = {}
    for line in io.lines(name) do
      lines[#lines + 1] = line
    end
    assert.is_true(#lines <= (LONGER[name] or LINES_MAX), #lines .. " lines")
    assert.matches("^%-%- %u.*[.:]?$", lines[1])
    assert.matches("^%-%-", lines[2])
    assert.matches("^%-%- ", lines[3])
    for i, line in ipairs(lines) do
      assert.is_true(#line <= 110, ("line %d is too long for a terminal"):format(i))
    end
  end)
end

it("scripts/README.md names them all", function()
  local file = assert(io.open("scripts/README.md"))
  local text = file:read("*a")
  file:close()
  for name in files() do
    if name ~= "scripts/http.lua" then -- no program
      assert.truthy(text:find("](" .. name:sub(#"scripts/" + 1) .. ")", 1, true), name)
    end
  end
end)

for name in files() do
  local folder, recipe = name:match("^scripts/(%a+)/([%a_]+)")
  local text = (folder == "textbook" or folder == "recipes") and check.read_file(name)
  if folder == "textbook" then
    it(name .. " has under 50 lines, and says what it leaves out", function()
      assert.is_true(select(2, text:gsub("\n", "")) < 50)
      assert.matches("Left out, and handled by c:" .. recipe .. ":", text, 1, true)
    end)
  end
  if text then
    local code = text:gsub("%-%-[ -][^\n]*", "")
    it(name .. " uses the public API alone, and no library recipe", function()
      local api = check.read_file("lua/library/zklua.lua")
      local declared = check.declarations(api)
      local classes = { c = "Client", node = "ProtectedNode", held = "Held", term = "Held", read = "WaitReader",
        group = "Group", clock = "Stat" }
      assert.equal(1, select(2, code:gsub("require", "")))
      assert.matches('require "zklua"\n', code, 1, true)
      for object, method in code:gmatch("([%w_]+)[:.]([%a_]+)") do
        local class = classes[object]
        local fields = api:match("@class zklua%." .. tostring(class) .. "\n(.-)\n\n") or ""
        assert(not class and object ~= "zk" or declared[class and class .. ":" .. method or "zk." .. method]
          or fields:find("@field " .. method .. " ", 1, true), object .. "." .. method .. " is not public")
        assert(method:sub(1, 1) ~= "_", method .. " is private")
        assert(object ~= "c" or KIT[method] or not io.open("lua/zklua/recipes/" .. method .. ".lua"),
          method .. " is a library recipe")
      end
    end)
  end
end
