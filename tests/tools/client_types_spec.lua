-- The classes in tools/checks/client_types.lua: the type checker applies them.
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")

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
