-- The text of the scripts: its length, its first comment, and the API that the textbook recipes use.
local check = dofile("tools/check_docs.lua")

local LINES_MAX = 59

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
    assert.is_true(#lines <= (name == "scripts/redis_sidecar.lua" and 85 or LINES_MAX), #lines .. " lines")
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

local function path_of(name)
  return "scripts/textbook/" .. name .. ".lua"
end

for _, name in ipairs({ "lock", "election", "queue", "barrier" }) do
  describe(path_of(name), function()
    local text = check.read_file(path_of(name))
    local code = text:gsub("%-%-[ -][^\n]*", "")

    it("has under 50 lines, and says what it leaves out", function()
      assert.is_true(select(2, text:gsub("\n", "")) < 50)
      assert.matches("Left out, and handled by c:" .. name .. ":", text, 1, true)
    end)

    it("uses the public API alone, and no library recipe", function()
      local api = check.read_file("lua/library/zklua.lua")
      local declared = check.declarations(api)
      local classes = { c = "Client", node = "ProtectedNode", held = "Held", term = "Held", changed = "Event" }
      assert.equal(1, select(2, code:gsub("require", "")))
      assert.matches('require "zklua"\n', code, 1, true)
      for object, method in code:gmatch("([%w_]+):([%w_]+)%(") do
        assert(declared[tostring(classes[object]) .. ":" .. method], object .. ":" .. method .. " is not public")
        assert(object ~= "c" or method == "create_protected" or not io.open("lua/zklua/recipes/" .. method .. ".lua"),
          method .. " is a library recipe")
      end
      for object, field in code:gmatch("([%a_]+)%.([%a_]+)") do
        local fields = api:match("@class zklua%." .. tostring(classes[object]) .. "\n(.-)local ") or ""
        assert(object == "math" or declared[object .. "." .. field] or fields:find("@field " .. field .. " ", 1, true),
          object .. "." .. field .. " is not public")
      end
    end)
  end)
end
