-- A node of a search cluster: answers queries from an index of its own files.
--
-- Start two nodes in two terminals, then a master and a front end (see master.lua and front.lua):
--   zklua scripts/search/node.lua 127.0.0.1:7001 docs/operating/*.md
--   zklua scripts/search/node.lua 127.0.0.1:7002 docs/developing/*.md
-- `zklua set /search/documents new` makes all nodes reindex their files. They do so one at a time, so the
-- others keep serving. `zklua watch -R /search` shows their state changes.
local zk = require "zklua"
local http = dofile(arg[0]:gsub("[^/]*$", "../http.lua", 1))

local address = assert(arg[1], "usage: node.lua HOST:PORT FILE...")
local c = assert(zk.connect({ session_timeout = 4 }))
local index = {} -- word -> file -> how often it is there

local function read(file)
  for word in assert(io.open(file)):read("*a"):lower():gmatch("%w+") do
    index[word] = index[word] or {}
    index[word][file] = (index[word][file] or 0) + 1
  end
  assert(zk.pause()) -- lets the session run, and stops here if the lock is lost
end

assert(c:ensure("/search/documents"))
local documents = assert(c:live("/search/documents"))
-- Our own of before a crash may still be there, and is waited for.
local me = assert(c:member("/search/nodes/" .. address, "starting"))
http.serve(address, function(word)
  local lines = {}
  for file, count in pairs(index[word:lower()] or {}) do
    table.insert(lines, ("%d %s\n"):format(count, file))
  end
  return table.concat(lines)
end)

local revision
repeat
  revision = documents.revision
  local ok = c:lock("/search/indexing"):with(function(held)
    me:set("indexing")
    print("indexing")
    index = {}
    for i = 2, #arg do
      read(arg[i])
    end
    assert(held:sleep(1)) -- there might be more files
    me:set("serving") -- before the next node stops serving
    print("serving")
  end)
  if not ok then
    revision = nil -- the index may be incomplete, so start again
    assert(zk.sleep(0.5))
  end
until documents:wait(function() return documents.revision ~= revision end) == nil
c:close()
