--- What views are given, for their specs: a page of a server of its own, and looks at it until something is there.
local json = require "zklua.cli.display.json"
local desks = require "support.shell"
local zk = require "zklua"

local M = {}

local Desk = {}
Desk.__index = Desk

---@param client zklua.Client|nil  default: one of a server of its own
function M.new(client)
  local desk = desks.new(nil, client)
  return setmetatable({ client = desk.client, kept = {}, others = {},
    page = { runtime = desk.client.runtime, sh = desk.shell, client = desk.client } }, Desk)
end

--- Another client of the same server, who calls himself so.
function Desk:connect(id)
  local other = assert(zk.connect(self.client.connection.options.endpoints[1], { id = id }))
  self.others[#self.others + 1] = other
  return other
end

--- Before its server ends.
function Desk:close()
  self.client:close()
  for _, other in ipairs(self.others) do
    other:close()
  end
end

--- Looks until matches(data), and returns these data as a browser has them.
---@param name string
---@param query table|nil
---@param matches (fun(data: table): any)|nil  default: the first look will do
function Desk:look(name, query, matches)
  local view, deadline = require("zklua.cli.page.views." .. name), zk.now() + 60
  local key = name .. json.encode(query or {})
  while true do
    local data, kept, code = view.look(self.page, query or {}, self.kept[key])
    assert(data, code and kept)
    self.kept[key], self.last = kept, kept
    data = assert(json.decode(json.encode(data)))
    if not matches or matches(data) then
      return data
    end
    assert(zk.now() < deadline, "not seen in time: " .. json.encode(data):sub(1, 2000))
    zk.sleep(0.01)
  end
end

return M
