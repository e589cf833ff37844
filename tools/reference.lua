--- Writes the pages that follow from definitions in the code: docs/reference/commands.md and docs/zklua.1 from the
--- commands of the executable, docs/reference/api.md, api/, api-resty.md and api-sim.md from lua/library, and
--- docs/reference/configuration.md from the options, zoo.cfg keys and settings.
---
---   lua5.4 tools/reference.lua        rewrites outdated pages, deletes obsolete ones, and prints their names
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

local API_FOLDER = "docs/reference/api"

-- Adds the pages of the API reference that are out of date, and the files in its folder that are no longer generated.
local function add_api_changes(changes)
  local sources = {}
  for _, name in ipairs({ "zklua", "resty", "sim" }) do
    sources[name] = assert(read_file("lua/library/" .. name .. ".lua"))
  end
  local pages = require("reference.api").pages(sources)
  for file, text in pairs(pages) do
    if text ~= read_file("docs/reference/" .. file) then
      changes[#changes + 1] = { name = "docs/reference/" .. file, text = text }
    end
  end
  local list = assert(io.popen("ls -1 " .. API_FOLDER .. "/*.md 2>/dev/null"))
  for name in list:lines() do
    if not pages[name:match("api/.*")] then
      changes[#changes + 1] = { name = name }
    end
  end
  list:close()
end

--- The other pages by name. What `page` returns may hang on the text that is there: a date stays as long as
--- nothing else has changed.
local PAGES = {
  { name = "docs/reference/commands.md", page = function() return require("reference.verbs").page() end },
  { name = "docs/zklua.1", page = function(old) return require("reference.man").page(old) end },
  { name = "docs/reference/configuration.md", page = function() return require("reference.configuration").page() end },
}

--- What is out of date: { name, text that it should have }. A page without `text` should not exist.
---@return { name: string, text: string|nil }[]
function reference.changes()
  local changes = {}
  for _, one in ipairs(PAGES) do
    local old = read_file(one.name)
    local text = one.page(old or "")
    if text ~= old then
      changes[#changes + 1] = { name = one.name, text = text }
    end
  end
  add_api_changes(changes)
  table.sort(changes, function(a, b) return a.name < b.name end)
  return changes
end

if arg and arg[0] and arg[0]:match("reference%.lua$") then
  package.path = package.path .. ";./lua/?.lua;./lua/?/init.lua"
  package.cpath = package.cpath .. ";./build/release/lua5.4/?.so"
  assert(os.execute("mkdir -p " .. API_FOLDER))
  for _, change in ipairs(reference.changes()) do
    if change.text then
      write_file(change.name, change.text)
    else
      assert(os.remove(change.name))
    end
    print((change.text and "written: " or "deleted: ") .. change.name)
  end
end
return reference
