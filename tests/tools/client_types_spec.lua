-- The classes in tools/checks/client_types.lua: they match the real objects, and the type checker applies them.
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")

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

describe("lua-language-server #once", function()
  local HEAD = "---@param client zklua.Client\n---@param sh zklua.Shell\n---@param other table\n"
    .. "return function(client, sh, other)\n"
  -- The body of that function, and the diagnostic.
  local CASES = {
    { 'client:unwach("/a", "data", print)', "undefined-field" },
    { "print(client.connection.is_closed)", "undefined-field" },
    { "print(client:present_session().session_id)", "undefined-field" },
    { 'client:at("/a").connection.session.core:synch("/")', "undefined-field" },
    { "sh.runtime:slep(1)", "undefined-field" }, -- an exempt file declares this field
    { "client.connection.befor_close = print", "inject-field" },
    { 'client.runtime:sleep("1")', "param-type-mismatch" },
    { 'client.connection:log("warn", "text")', "param-type-mismatch" },
    { "client.new(client.runtime)", "param-type-mismatch" },
    { "client.runtime.event()", "missing-parameter" },
    { "client.runtime:now(1)", "redundant-parameter" },
    { "---@param runtime table\nother.f = function(runtime) print(runtime) end", "no-unknown" },
    { "---@class A\n---@field private _connection table|nil", "no-unknown" },
    { "---@alias B { session: any }", "no-unknown" },
    { "---@alias C fun(c: table)", "no-unknown" },
    { "---@return table client\nother.f = function() return {} end", "no-unknown" },
    { "other.f = function(c) c:close() end", "no-unknown" },
    { "other.client:close()", "no-unknown" },
    { 'client:unwatch("/a", "data", sh.runtime:event())' },
    { "---@param session string\nother.f = function(session) print(session:upper()) end" },
  }
  local report

  -- The library is exempt in this copy, so that the one run checks only the cases.
  local function check_all()
    local root = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-types-XXXXXX"))
    finally(function()
      program.run({ "rm", "-rf", root })
    end)
    assert.equal(0, program.run({ "cp", "-r", "--parents", "lua", "tools/checks/client_types.lua",
      "tools/checks/exempt_types.lua", root }).code)
    file.write(root .. "/tools/checks/exempt.txt", program.run({ "find", "lua", "-type", "f" }).stdout)
    file.write(root .. "/.luacheckrc", 'exclude_files = { "lua", "case*" }\n')
    for i, case in ipairs(CASES) do
      file.write(("%s/case%d.lua"):format(root, i), HEAD .. case[1] .. "\nend\n")
    end
    return program.run({ "tools/check_new", root }).stdout
  end

  for i, case in ipairs(CASES) do
    it((case[2] and "reports " or "accepts ") .. case[1]:gsub("\n", " "), function()
      if not uv.fs_stat("build/luals") then
        pending("lua-language-server is not installed")
      end
      report = report or check_all()
      assert.equal(case[2], report:match("\ncase" .. i .. "%.lua:[^\n]*%[([%a-]+)%]\n"), report)
    end)
  end
end)
