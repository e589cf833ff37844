--- Makes C of files: `lua5.4 cmake/embed.lua OUT.c [--dated] PLACE...`. A PLACE is a file, or a
--- folder with all that is below it; each file becomes a row of zkl_library_files, which
--- src/main/modules/library.h explains, `--dated` with the time of its last change.
---
--- What the row of a Lua file holds is a *factory*, as in lua/zklua/sim/code.lua: given globals, it
--- returns the module's function. Line numbers are kept, names are those of `require`. Other files
--- are for a browser: compressed, by their path. A file of lua/library, which only declares the API,
--- becomes the module _zklua_library.NAME, whose value is the file's text.
local BYTES_PER_LINE = 32
local TYPES = "html|css|js|svg|txt" -- beside Lua: those that src/main/modules/http.c knows
local PAGE_SIZE_MAX = 150 * 1024 -- compressed, all that a browser could get

local dated = arg[2] == "--dated"

-- Adds the files at `place`. Their names begin with its own last part.
local function find_modules(place, into)
  local folder, top = place:match("^(.*)/([^/]+)$")
  local pipe = assert(io.popen(("cd '%s' && find '%s' -regextype egrep -regex '.*\\.(lua|%s)' %s")
    :format(folder, top, TYPES, dated and "-printf '%p %T@\\n'" or "")))
  for line in pipe:lines() do
    local path, seconds, fraction = line:match("^(%S+) ?(%d*)%.?(%d*)$")
    local is_text = folder:find("/lua/library$") ~= nil
    local name = path:find("%.lua$") and path:gsub("%.lua$", ""):gsub("/init$", ""):gsub("/", ".") or path
    into[#into + 1] = {
      name = is_text and "_zklua_library." .. name or name,
      is_text = is_text,
      path = path,
      file = folder .. "/" .. path,
      modified_ns = dated and seconds .. fraction:sub(1, 9) or "0",
    }
  end
  assert(pipe:close())
end

local function compile(module)
  local file = assert(io.open(module.file, "rb"))
  local text = file:read("a"):gsub("^#[^\n]*", "")
  file:close()
  text = module.is_text and ("return %q"):format(text) or text
  local name = "=" .. module.path
  assert(load(text, name, "t")) -- what is wrong with it shows as it always does
  return string.dump(assert(load("local _ENV = ... return function(...) " .. text .. "\nend", name)))
end

local function compress(module)
  local pipe = assert(io.popen(("gzip -9nc '%s'"):format(module.file)))
  local bytes = pipe:read("a")
  assert(pipe:close())
  return bytes
end

local function write_bytes(out, bytes)
  for at = 1, #bytes, BYTES_PER_LINE do
    out:write(table.concat({ bytes:byte(at, math.min(at + BYTES_PER_LINE - 1, #bytes)) }, ","), ",\n")
  end
end

local modules = {}
for i = dated and 3 or 2, #arg do
  find_modules(arg[i], modules)
end
table.sort(modules, function(a, b)
  return a.name < b.name
end)

local out = assert(io.open(arg[1], "w"))
out:write('/* Made by cmake/embed.lua. */\n#include "main/modules/library.h"\n\n')
local page_size = 0
for i, module in ipairs(modules) do
  local is_lua = module.name ~= module.path
  local bytes = (is_lua and compile or compress)(module)
  module.size = #bytes
  page_size = page_size + (is_lua and 0 or #bytes)
  out:write(("static const unsigned char f%d[] = {\n"):format(i))
  write_bytes(out, bytes)
  out:write("};\n")
end
assert(page_size <= PAGE_SIZE_MAX, ("the compressed web UI is %d bytes; the limit is %d")
  :format(page_size, PAGE_SIZE_MAX))
out:write("\nconst struct zkl_library_file zkl_library_files[] = {\n")
for i, module in ipairs(modules) do
  out:write(('    { "%s", "%s", f%d, %d, %s },\n'):format(module.name, module.path, i, module.size,
    module.modified_ns))
end
out:write(("};\nconst size_t zkl_library_file_count = %d;\n"):format(#modules))
assert(out:close())
