--- What a person has written into rc.lua for verbs and the console, and a machine's administrator into
--- /etc/zklua.conf; of two that say something about the same name the person's counts:
---
---   server = "test"                                  -- for programs that name none
---   servers = {
---     test = "zk1:2181,zk2:2181",
---     -- Asks for its name before anything is deleted, and is red in a browser.
---     prod = { "zk3:2181/app", production = true, colour = "#c00" },
---   }
---   aliases = { ll = "ls -s" }
---   verbs = {
---     hosts = function(sh, ...) return table.concat(sh:client():children("/hosts"), "\n") end,
---   }
---
--- A verb is a function of its words, which returns what to print, or a table as in shell/verb.lua.
local connect_string = require "zklua.session.connect_string"
local errors = require "zklua.base.errors"
local servers = require "zklua.session.servers"
local sorted_keys = require "zklua.base.sorted_keys"
local tasks = require "zklua.task.task"
local words = require "zklua.cli.shell.words"

local Settings = {}
Settings.__index = Settings

local M = {}

local unpack = require("zklua.base.compat").unpack

-- What a function returned; and for one that ended by `assert` of a call, what that had returned.
local function results(ok, first, ...)
  local code = not ok and errors.code_of(first)
  if code then
    return nil, tostring(first):match(code .. ": .*"), code
  elseif not ok then
    error(first, 0)
  end
  return first, ...
end

-- A verb of a function.
local function verb_of(fn)
  return {
    summary = "command defined in rc.lua",
    runs_others = true,
    arguments = { { "WORDS*", "arguments passed to its function" } },
    run = function(sh, args)
      local result, message, code = results(xpcall(fn, tasks.keep_trace(sh.runtime:current() or {}), sh,
        unpack(args.words)))
      if result == nil and message then
        return nil, message, code or "FAILED"
      elseif type(result) == "string" or type(result) == "number" then
        sh:emit({ text = tostring(result) })
      end
      return true
    end,
    text = function(record)
      return record.text
    end,
  }
end

--- The settings; or nil and what is wrong with a file.
---@param machine table|nil  a scheduler's
---@param program table  globals for functions in the files
---@param files string[]|nil  default: those that count
function M.read(machine, program, files)
  local self = setmetatable({ servers = {}, aliases = {}, verbs = {}, machine = machine }, Settings)
  for _, name in ipairs(files or servers.files()) do
    local values, problem = servers.read(name, machine, program)
    if not values then
      return nil, problem
    end
    for _, kind in ipairs({ "servers", "aliases", "verbs" }) do
      for key, value in pairs(values[kind] or {}) do
        self[kind][key] = self[kind][key] or value
      end
    end
  end
  for name, verb in pairs(self.verbs) do
    self.verbs[name] = type(verb) == "function" and verb_of(verb) or verb
  end
  return self
end

--- The address that a name stands for; what is no name is an address.
---@param name string|nil
function Settings:address(name)
  return servers.address_of(self.servers[name]) or name
end

--- What the servers are called that one of these endpoints belongs to, and what is written there: a table, or the
--- address alone. Nil: they have no name. Of several names that of production counts.
---@param endpoints string[]
---@return string|nil, table|string|nil
function Settings:named(endpoints)
  local given, found = {}, nil -- by host and port, with TLS or without
  for _, endpoint in ipairs(endpoints) do
    given[endpoint:gsub("^tls:", "")] = true
  end
  for _, name in ipairs(sorted_keys(self.servers)) do
    local server = self.servers[name]
    local place = connect_string.parse(servers.address_of(server), self.machine)
    for _, endpoint in ipairs(place and place.endpoints or {}) do
      if given[endpoint:gsub("^tls:", "")] then
        if type(server) == "table" and server.production then
          return name, server
        end
        found = found or name
      end
    end
  end
  return found, self.servers[found]
end

--- The name of the production servers that one of these endpoints belongs to, or nil.
---@param endpoints string[]
---@return string|nil
function Settings:production(endpoints)
  local name, server = self:named(endpoints)
  return type(server) == "table" and server.production and name or nil
end

--- zklua.cli.verbs with what is written here.
---@param verbs table
---@param only_adds boolean|nil  rc.lua replaces no built-in command, as under the name zkCli.sh
function Settings:over(verbs, only_adds)
  local own = { title = "From rc.lua", names = {} }
  for _, list in ipairs({ self.verbs, self.aliases }) do
    for name in pairs(list) do
      own.names[#own.names + 1] = name
    end
  end
  table.sort(own.names)
  local all = { near = verbs.near }
  function all.find(name)
    if not (self.verbs[name] or self.aliases[name]) or only_adds and verbs.find(name) then
      return verbs.find(name)
    elseif self.verbs[name] then
      return self.verbs[name], name, {}
    end
    local list = words.texts(self.aliases[name])
    local verb, real, before = verbs.find(list[1])
    for i = 2, verb and #list or 0 do
      before[#before + 1] = list[i]
    end
    return verb, real, before
  end
  function all.groups()
    local groups = verbs.groups()
    groups[#groups + 1] = own.names[1] and own or nil
    return groups
  end
  return all
end

return M
