--- Many requests of one task under way at a time, which is what makes work on a million nodes quick.
---
--- An answer goes to a function, inside the session's driver: it may ask for more, but not wait.
--- Whoever has asked waits for news with `wait`, and for all answers with `finish`.
local Pipeline = {}
Pipeline.__index = Pipeline

-- One of them: what the session puts the reply into.
local Request = {}
Request.__index = Request

local M = {}

--- Enough for a server some milliseconds away, and little for one to keep.
M.SIZE = 1000

local WRITES = { delete = true, multi = true }

---@param client zklua.Client
---@param size integer|nil  so many are `full`
---@param call { deadline: number|nil, fail_fast: boolean|nil }|nil  of each request
function M.new(client, size, call)
  return setmetatable({
    client = client, connection = client.connection, runtime = client.runtime,
    size = size or M.SIZE, under_way = 0, news = client.runtime:event(), waits = false,
    deadline = call and call.deadline, fail_fast = call and call.fail_fast or false,
  }, Pipeline)
end

function Pipeline:full()
  return self.under_way >= self.size
end

--- How the core knows a path of the client's, which is known to be well-formed.
function Pipeline:resolve(path)
  local prefix = self.client.prefix
  return not prefix and path or path == "/" and prefix or prefix .. path
end

-- When its connection is lost before the answer has come it is sent again, for asking twice harms
-- nobody: who writes here writes what may be written twice, and looks at the code.
local function send(pipeline, request)
  local session = pipeline.connection.session
  local core, argument = session.core, request.argument
  local xid, refusal
  if argument ~= nil then
    xid, refusal = core[request.op](core, request.path, argument, request.deadline, pipeline.fail_fast)
  else
    -- The last is for multi alone: nobody here wants its results.
    xid, refusal = core[request.op](core, request.path, request.deadline, pipeline.fail_fast, true)
  end
  if xid then
    if WRITES[request.op] and not pipeline.fail_fast then
      core:repeatable(xid)
    end
    session:expect(xid, request)
  else
    request.code, request.a = refusal, nil
    request:set()
  end
end

function Request:set()
  local pipeline, code = self.pipeline, self.code or nil
  if code == "CONNECTIONLOSS" and not pipeline.fail_fast then
    return send(pipeline, self)
  end
  pipeline.under_way = pipeline.under_way - 1
  self.answer(self.context, code, self.a, self.b)
  if pipeline.waits then
    pipeline.waits = false
    pipeline.news:set()
  end
end

--- Asks the core's `op` about a path as `resolve` gives it; `argument` is what that takes behind the
--- path, nil when it takes nothing. Then answer(context, code, a, b): code is nil on success.
---@param op string  "get" "exists" "children" "names" "get_acl" "delete"; "multi" with operations as path,
---  whose b is the index of the first failure
---@param path string|table
---@param argument any
---@param answer fun(context: any, code: string|nil, a: any, b: any)
---@param context any
function Pipeline:ask(op, path, argument, answer, context)
  self.under_way = self.under_way + 1
  send(self, setmetatable({
    pipeline = self, op = op, path = path, argument = argument, answer = answer, context = context,
    deadline = self.deadline or self.runtime:now() + self.connection.timeout,
    code = false, a = false, b = false,
  }, Request))
end

-- For the session, which knows nothing of lists.
local Nodes = {}
Nodes.__index = Nodes

function Nodes:set()
  local pipeline = self.pipeline
  pipeline.under_way = pipeline.under_way - 1
  self.answer(self.context, self.code or nil, self.a, self.b)
  if pipeline.waits then
    pipeline.waits = false
    pipeline.news:set()
  end
end

--- Asks for many children of a node at once, as the core's `nodes` does: answer(context, code, rows, summary).
--- What was lost with a connection is missing in the rows.
---@param parent string  as `resolve` gives it
---@param names string[]
---@param options { data: boolean|nil, acl: boolean|nil }
function Pipeline:ask_nodes(parent, names, from, to, options, answer, context)
  local session = self.connection.session
  local request = setmetatable({ pipeline = self, answer = answer, context = context }, Nodes)
  self.under_way = self.under_way + 1
  local xid, refusal = session.core:nodes(parent, names, from, to, options.data, options.acl,
    self.deadline or self.runtime:now() + self.connection.timeout, self.fail_fast)
  if xid then
    return session:expect(xid, request)
  end
  request.code = refusal
  request:set()
end

--- Parks until one more is answered, with all that came together: true, or nil, message, CODE.
function Pipeline:wait()
  self.waits = true
  local woken, message, code = self.news:wait()
  if woken == nil then
    return nil, message, code
  end
  return true
end

--- Parks until there is room for another request.
function Pipeline:room()
  while self.under_way >= self.size do
    local ok, message, code = self:wait()
    if not ok then
      return nil, message, code
    end
  end
  return true
end

--- Parks until all is answered.
function Pipeline:finish()
  while self.under_way > 0 do
    local ok, message, code = self:wait()
    if not ok then
      return nil, message, code
    end
  end
  return true
end

--- nil, message, CODE of a request that was refused.
function Pipeline:failed(code, op, path, detail)
  return self.connection:failed(code, nil, op, path, detail)
end

return M
