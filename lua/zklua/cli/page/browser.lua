--- Opens the page in the browser of a desktop. All users of a machine can read the arguments of a program, and the
--- address has a secret in it; so the browser is given a file that only we may read, and that leads there.
local programs = require "zklua.cli.shell.programs"
local uv = require "luv"

local M = {}

local OPENER = "xdg-open"
local KEPT = 60 -- seconds for the browser to read the file

local FILE = [[<!doctype html>
<meta charset="utf-8"><meta name="referrer" content="no-referrer"><meta http-equiv="refresh" content="0; url=%s">
<title>zklua</title><a href="%s">zklua</a>
]]

local function is_desktop()
  return (os.getenv("DISPLAY") or "") ~= "" or (os.getenv("WAYLAND_DISPLAY") or "") ~= ""
end

--- Nothing where there is no desktop: the address is printed anyhow. Returns what removes the file, if there is one.
---@param runtime table
---@param address string
---@param came zklua.Event  set when the page is asked for
---@return fun()|nil
function M.open(runtime, address, came)
  local name = is_desktop() and programs.private_file("zklua.html", FILE:format(address, address))
  if not name then
    return nil
  end
  local function remove()
    if name then
      programs.discard(name)
      name = nil
    end
  end
  local process
  process = uv.spawn(OPENER, { args = { name }, detached = true }, function()
    process:close()
  end)
  if not process then
    remove()
    return nil
  end
  process:unref()
  runtime:daemon(function()
    came:wait(KEPT)
    remove()
  end)
  return remove
end

return M
