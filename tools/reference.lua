--- Writes the pages that follow from definitions in the code: docs/reference/commands.md and docs/zklua.1 from the
--- commands of the executable, docs/reference/api.md, api-resty.md and api-sim.md from lua/library, and
--- docs/reference/configuration.md from the options, zoo.cfg keys and settings.
---
---   lua5.4 tools/reference.lua        rewrites the outdated pages and prints their names
---
--- tools/check_docs.lua reports outdated pages. Do not edit these pages by hand.
package.path = "./tools/?.lua;" .. package.path
local read_file = require "reference.read_file"

local reference = {}

local function write_file(name, text)
  local file = assert(io.open(name, "wb"))
  assert(file:write(text))
  assert(file:close())
end

local function api_page(file, main)
  local form = "lua/library/%s.lua"
  return require("reference.api").page(read_file(form:format(file)), main and read_file(form:format(main)))
end

--- The pages by name. What `page` returns may hang on the text that is there: a date stays as long as
--- nothing else has changed.
local PAGES = {
  { name = "docs/reference/commands.md", page = function() return require("reference.verbs").page() end },
  { name = "docs/zklua.1", page = function(old) return require("reference.man").page(old) end },
  { name = "docs/reference/configuration.md", page = function() return require("reference.configuration").page() end },
  { name = "docs/reference/api.md", page = function() return api_page("zklua") end },
  { name = "docs/reference/api-resty.md", page = function() return api_page("resty", "zklua") end },
  { name = "docs/reference/api-sim.md", page = function() return api_page("sim", "zklua") end },
}

--- What is out of date: { name, text that it should have }.
---@return { name: string, text: string }[]
function reference.changes()
  local changes = {}
  for _, one in ipairs(PAGES) do
    local old = read_file(one.name)
    local text = one.page(old or "")
    if text ~= old then
      changes[#changes + 1] = { name = one.name, text = text }
    end
  end
  return changes
end

if arg and arg[0] and arg[0]:match("reference%.lua$") then
  package.path = package.path .. ";./lua/?.lua;./lua/?/init.lua"
  package.cpath = package.cpath .. ";./build/release/lua5.4/?.so"
  for _, change in ipairs(reference.changes()) do
    write_file(change.name, change.text)
    print("written: " .. change.name)
  end
end
return reference
