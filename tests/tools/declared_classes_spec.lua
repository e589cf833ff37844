-- The classes in tools/checks/client_types.lua match the real objects.
local file = require("support.file")
local program = require("support.program")

describe("the declared class", function()
  local client, objects, source

  lazy_setup(function()
    client = assert(require("zklua").connect("memory:"))
    local connection, runtime = client.connection, client.runtime
    objects = {
      Client = client, Runtime = runtime, Connection = connection, ConnectionOptions = connection.options,
      Session = connection.session, Driver = connection.session.driver, Watches = connection.watches,
      Task = runtime:current(), Scheduler = runtime.scheduler, SchedulerEvent = runtime.scheduler.event(),
    }
    source = program.run({ "grep", "-rhv", "^ *--", "lua/zklua" }).stdout
  end)

  lazy_teardown(function()
    client:close()
  end)

  local function parameters(fn)
    local info, names = debug.getinfo(fn, "u"), {}
    for i = 1, info.nparams do
      names[i] = debug.getlocal(fn, i)
    end
    names[#names + 1] = info.isvararg and "..." or nil
    return table.concat(names, ", ")
  end

  local PLAIN = { string = "string", number = "number", integer = "number", boolean = "boolean" }

  local function check_field(value, name, declared)
    if value == nil then
      assert.matches("|nil$", declared, name .. " is missing")
      assert.truthy(source:find("%f[%w_]" .. name .. "%f[^%w_][%w_., ]* = ") or source:find("%." .. name .. "%("),
        "no module sets " .. name)
      return
    end
    declared = declared:gsub("|nil$", "")
    local object = objects[declared:match("^zklua%.(%w+)$")]
    if object then
      assert.equal(getmetatable(object), getmetatable(value), name)
    elseif PLAIN[declared] then
      assert.equal(PLAIN[declared], type(value), name)
    end
  end

  local declarations = file.read("tools/checks/client_types.lua"):gsub("@class", "\0")
  for class, body in declarations:gmatch("\0 zklua%.(%w+)([^\0]*)") do
    it(class .. " has the fields, methods and parameters of the real object", function()
      local object = assert(objects[class], "add an object of this class to the test")
      for name, declared in body:gmatch("@field (%S+) ([^\n]*)") do
        check_field(object[name], name, (declared:gsub("  .*", "")))
      end
      for separator, name, declared in body:gmatch("\nfunction %w+([.:])(%S+)%((.-)%)") do
        assert.is_function(object[name], name)
        local real = parameters(object[name])
        real = separator == ":" and real:gsub("^self,? ?", "") or real
        if real ~= "..." then -- base/colon.lua hides the parameters
          assert.equal((real:gsub(", surplus$", "")), declared, name) -- that parameter exists only for a warning
        end
      end
    end)
  end
end)
