-- Services while things go wrong: machines offer them, move to other ports and leave; others pick and follow.
--
-- Nobody is given an instance that the server never had, nor one of another service. When all is well, whoever
-- follows has just those that are registered: each that a living machine offers, and no other.
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH, SERVICES = "/services", { "mail", "news" }
local STRATEGIES = { "round_robin", "least", "sticky" }

-- What a registration may end with.
local MAY_FAIL = { TIMEOUT = true, NOTCONNECTED = true, CONNECTIONLOSS = true }

local function machine(trial)
  return function(zk, name)
    local world, count = trial.world, 0
    local c = assert(zk.connect({ timeout = 1000 }))
    local services, member = c:discovery(PATH), nil
    local news, expired = zk.event(), false
    local restless = world:pick(name, 0, 1) / 2 -- the chance that it moves without an expiry
    c:on("state", function(state)
      return state == "expired" and news:set()
    end)
    repeat
      local last = trial.healing
      if member and (expired or world:random(name) < restless) then
        trial.offered[name] = nil
        assert(member:close())
        member = nil
      end
      if not member then
        count = count + 1
        local message, code
        member, message, code = services:register(SERVICES[world:pick(name, 1, 2)],
          { id = ("%s-%d"):format(name, count), address = name, port = count }, { timeout = 5 })
        assert(member or MAY_FAIL[code], message)
        trial.offered[name] = member and ("%s-%d"):format(name, count)
      end
      expired = news:wait(world:random(name) * 2)
      if expired then -- the next `close` races with the new registration
        zk.sleep(world:random(name) * 0.1)
        for _ = 1, world:pick(name, 0, 4) do
          c:exists("/")
        end
      end
    until last and member
    return c, function()
      member:close()
    end
  end
end

local function user(trial)
  return function(zk, name)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000 }))
    local services, tasks = c:discovery(PATH), {}
    trial.known[name] = {}
    for i, service in ipairs(SERVICES) do
      local changes = services:changes(service)
      tasks[i] = zk.spawn(changes.each, changes, function(all)
        trial.known[name][service] = all
      end)
    end
    while not trial.healing do
      local service, by = SERVICES[world:pick(name, 1, 2)], STRATEGIES[world:pick(name, 1, 3)]
      local one, message, code = services:pick(service, { by = by })
      assert(one or code == "EMPTY", message)
      if one then
        trial.picked[one.path] = one.service == service and one.address
        one[world:random(name) < 0.8 and "done" or "fail"](one)
      end
      zk.sleep(world:random(name) * 0.3)
    end
    return c, function()
      for _, task in ipairs(tasks) do
        task:cancel()
      end
      services:close()
    end
  end
end

local function judge(trial)
  local history, there, ever = histories.of(trial.server), {}, {}
  for _, change in ipairs(history.changes) do
    ever[change.path] = change.type == "created" and change.node.data or ever[change.path]
  end
  for path, address in pairs(trial.picked) do
    if not address or not (ever[path] or ""):find(address, 1, true) then
      return nil, ("%s was picked, and was no such instance"):format(path)
    end
  end
  for _, service in ipairs(SERVICES) do
    local names = {}
    for i, node in ipairs(histories.children(history.nodes, PATH .. "/" .. service)) do
      names[i] = node.path
      if node.path:match("[^/]+$") ~= trial.offered[trial.sessions[node.owner]] then
        return nil, node.path .. " is registered, and no machine offers it"
      end
    end
    table.sort(names)
    there[service] = table.concat(names, " ")
  end
  for _, process in ipairs(trial.processes) do
    local offered, known = trial.offered[process.name], trial.known[process.name]
    if process.status == nil and offered and not (there.mail .. there.news):find(offered, 1, true) then
      return nil, offered .. " is not registered"
    end
    for _, service in ipairs(process.status == nil and known and SERVICES or {}) do
      local names = {}
      for i, one in ipairs(known[service] or {}) do
        names[i] = one.path
      end
      if table.concat(names, " ") ~= there[service] then
        return nil, ("%s knows %q, and there is %q"):format(process.name, table.concat(names, " "), there[service])
      end
    end
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.offered, trial.known, trial.picked = {}, {}, {}
  trial.outage = 3 * trial.session_timeout -- a client then replaces the nodes of a session that it has given up
  for i = 1, trial.world:pick("discovery", 1, 5) do
    trial:start("machine-" .. i, machine(trial), { replaced = true })
  end
  for i = 1, trial.world:pick("discovery", 1, 3) do
    trial:start("user-" .. i, user(trial), { replaced = true })
  end
  trials.disturb(trial, { PATH })
  return trial:run(judge)
end
