-- The master of a search cluster: queries all available nodes and merges their results.
--
-- Start some nodes (see node.lua) and two masters. The second master is the standby:
--   zklua scripts/search/master.lua 127.0.0.1:7011
--   zklua scripts/search/master.lua 127.0.0.1:7012
-- `zklua get /search/master` prints the address of the active master. Query it with front.lua or a browser:
-- http://127.0.0.1:7011/lock. Kill the active master: the standby takes over.
local zk = require "zklua"
local http = dofile(arg[0]:gsub("[^/]*$", "../http.lua", 1))

local address = assert(arg[1], "usage: master.lua HOST:PORT")
local c = assert(zk.connect({ session_timeout = 4 }))
local nodes = c:cache("/search/nodes")

local function search(word)
  local files, times, asked, answered = {}, {}, 0, 0
  zk.group(function(group) -- all at the same time
    for _, node in ipairs(nodes:list()) do
      if node.data == "serving" then
        asked = asked + 1
        group:spawn(function()
          local answer = http.ask(node.name, word, 1)
          answered = answered + (answer and 1 or 0)
          for count, file in (answer or ""):gmatch("(%d+) ([^\n]+)\n") do
            if not times[file] then -- two nodes may have the same one
              table.insert(files, file)
            end
            times[file] = tonumber(count)
          end
        end)
      end
    end
  end)
  table.sort(files, function(a, b)
    if times[a] ~= times[b] then
      return times[a] > times[b]
    end
    return a < b
  end)
  local lines = { ("%d files, %d of %d nodes"):format(#files, answered, asked) }
  for i = 1, math.min(3, #files) do
    lines[i + 1] = ("%5d times in %s"):format(times[files[i]], files[i])
  end
  return table.concat(lines, "\n") .. "\n"
end

assert(nodes:ready())
print("standing by")
c:election("/search/master", { mode = "static", id = address }):campaign(function(term)
  local server = http.serve(address, search)
  print("master")
  term:sleep(math.huge)
  server:close()
  print("no longer the master")
end)
c:close()
