--- What a zoo.cfg says, and where those of the servers on this machine are: some process was given its name. So they
--- are found where a server refuses `conf`, as Apache's do unless told otherwise, and they say what `conf` does not.
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"
local server_process = require "zklua.cli.admin.server_process"
local small_file = require "zklua.cli.admin.small_file"
local uv = require "luv"

local M = {}

local function is_member_key(key)
  return key:find("^server%.") or key:find("^group%.") or key:find("^weight%.")
end

local function read_text(name)
  local text, problem = small_file(name)
  if not text then
    return nil, problem
  end
  text, problem = core.saved_text(text)
  return text, problem and ("%s: %s"):format(name, problem)
end

-- Replaces the member list with that of dynamicConfigFile. If that cannot be read, `dynamic_problem` says why.
local function read_members(config, cwd)
  local name = config.dynamicConfigFile
  local path = (name:find("^/") or not cwd) and name or cwd .. "/" .. name
  local text, problem = read_text(path)
  if not uv.fs_stat(path) and core.redact(name, true) ~= name then
    config.dynamicConfigFile = core.redact(name, true)
    problem = config.dynamicConfigFile .. " names no existing file (*** hides text that may be a password)"
  end
  for key in pairs(config) do
    if is_member_key(key) then
      config[key] = nil
    end
  end
  for key, value in pairs(core.parse_properties(text or "")) do
    if is_member_key(key) then
      config[key] = core.redact(value)
    end
  end
  config.dynamic_problem = problem
end

--- Its lines, and the member list of its dynamicConfigFile, as a table of texts; or nil and why it cannot be read.
---@param name string
---@param cwd string|nil  the server's working directory, for a relative dynamicConfigFile; default: ours
---@return table<string, string>|nil, string|nil
function M.read(name, cwd)
  local text, problem = read_text(name)
  if not text then
    return nil, problem
  end
  local config = core.parse_properties(text)
  for key, value in pairs(config) do -- after a lost line break, a value includes the next setting
    config[key] = core.redact(value)
  end
  for _, key in ipairs({ "dataDir", "dataLogDir", "dynamicConfigFile" }) do
    if config[key] then
      config[key], problem = core.path_spelling(text, key, config[key], cwd)
      if problem then
        return nil, name .. ": " .. problem
      end
    end
  end
  if config.dynamicConfigFile then
    read_members(config, cwd)
  end
  return config
end

--- Returns a boolean setting, or nil if it is not set. As in Java, all but "true" in any letter case is false.
---@param config table<string, string>|false|nil
---@param key string
---@return boolean|nil
function M.switch(config, key)
  local value = config and config[key] or nil
  return value and value:lower() == "true"
end

-- Anybody can start a process that names any file: of a directory it tells the truth if it is root's, or the user's
-- whose data lie there.
local function is_believed(pid, directory)
  local process = uv.fs_stat("/proc/" .. pid)
  local data = uv.fs_stat(directory .. "/version-2") or uv.fs_stat(directory)
  return process and (process.uid == 0 or not data or process.uid == data.uid)
end

-- Adds the JVM flags, `runs_java`, and `jvm_maxbuffer`, which a line of zoo.cfg would hide. `zklua server ZOO.CFG`
-- does not read the JVM's environment variables, so their flags count as settings only for Java.
local function add_jvm(config, process)
  local properties = {}
  for _, property in ipairs(server_process.properties(process, process.main ~= nil)) do
    properties[property.name:gsub("^zookeeper%.", "")] = property.value
  end
  for _, property in ipairs(server_process.properties(process, true)) do
    config.jvm_maxbuffer = property.name == "jute.maxbuffer" and property.value or config.jvm_maxbuffer
  end
  config.runs_java = process.main and "true" or nil
  for key, value in pairs(properties) do
    config[key] = config[key] or core.redact(value)
  end
end

-- The zoo.cfg that a process was given, with what its command line sets for Java beside it; nil: it is no server.
local function config_of(pid)
  local process, config = server_process.read(pid), nil
  for _, word in ipairs(process.words) do
    if word:find("%.cfg$") and not word:find("^%-") then
      config = M.read(server_process.resolve(process, word), process.directory)
    end
  end
  if config then
    add_jvm(config, process)
  end
  return config and config.dataDir and is_believed(pid, config.dataDir) and config
end

--- Those of running servers that name a dataDir, with Java's `-Dzookeeper.KEY=VALUE` as if they were lines; of a
--- process that hides from this user there is none.
---@return table<string, string>[]
function M.running()
  local list, known = {}, {}
  local entries = uv.fs_scandir("/proc")
  local pid = entries and uv.fs_scandir_next(entries)
  while pid do -- to the end: luv frees the list there
    local config = pid:find("^%d+$") and tonumber(pid) ~= uv.os_getpid() and config_of(pid)
    if config and not known[config.dataDir] then
      known[config.dataDir], list[#list + 1] = true, config
    end
    pid = uv.fs_scandir_next(entries)
  end
  return list
end

--- Returns the configuration of the running server that has this dataDir or dataLogDir, or nil.
---@param directory string
---@return table<string, string>|nil
function M.running_on(directory)
  local path = uv.fs_realpath(directory) or directory
  for _, config in ipairs(M.running()) do
    if uv.fs_realpath(config.dataDir) == path or config.dataLogDir and uv.fs_realpath(config.dataLogDir) == path then
      return config
    end
  end
end

-- Returns the parts of a server's own server.N entry, unless clientPort takes precedence.
local function own_entry(config)
  local id = not config.clientPort and (small_file(config.dataDir .. "/myid") or ""):match("%d+")
  local line = id and config["server." .. id]
  return line and core.split_member_line(line) or { client_host = "", client_port = "" }
end

--- Returns the plaintext client port of a server: clientPort, or that of its own server.N entry.
---@param config table<string, string>
---@return string|nil
function M.client_port(config)
  return config.clientPort or own_entry(config).client_port:match("^%d+$")
end

--- Returns where this host reaches the server of a configuration, if it has a plaintext client port.
---@param config table<string, string>
---@return string|nil
function M.client_endpoint(config)
  local host = own_entry(config).client_host:match(".+") or config.clientPortAddress or "0.0.0.0"
  local port = M.client_port(config) or ""
  host = host:find("^[%[:]*0?[0.:%]]*$") and "127.0.0.1" or host:find("^[^[].*:") and "[" .. host .. "]" or host
  local endpoint = port:find("^%d+$") and host .. ":" .. port
  return endpoint and connect_string.is_in_network(endpoint) and endpoint or nil
end

return M
