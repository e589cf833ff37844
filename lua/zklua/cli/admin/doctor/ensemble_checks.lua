--- What can be wrong with servers as a whole: who is missing, behind or too many. The subject is that of ensemble.lua;
--- report.lua says what a check is.
local core = require "zklua.core"
local maxbuffer = require "zklua.cli.admin.doctor.maxbuffer"
local member_lists = require "zklua.cli.admin.member_list"
local versions = require "zklua.cli.admin.doctor.versions"
local vitals = require "zklua.cli.admin.vitals"
local when = require "zklua.cli.display.when"
local words = require "zklua.cli.admin.words"

-- The IDs of the voters that serve and pass `test`, and their number; nil if one of them does not report its ID.
local function serving_voters(ensemble, test)
  local ids, number = {}, 0
  for _, server in ipairs(ensemble.servers) do
    if (server.mode == "leader" or server.mode == "follower") and test(server) then
      local id = server.conf and server.conf.serverId
      number, ids = number + 1, id and ids
      if ids then
        ids[("%.0f"):format(id)] = true
      end
    end
  end
  return ids, number
end

-- The same question as `is_on_edge`, for groups and weights, where it depends on which server fails.
local function has_essential_voter(ensemble)
  local ids = serving_voters(ensemble, function() return true end)
  for id in pairs(ids or {}) do
    ids[id] = false
    if not core.is_quorum(ensemble.members, ids) then
      return true
    end
    ids[id] = true
  end
  return false
end

-- Whether one more failure loses the quorum. The leader knows who follows it, but not at once who has ceased to.
local function is_on_edge(ensemble)
  if not ensemble.majority then
    return has_essential_voter(ensemble)
  end
  local leader = ensemble.leader
  local in_sync = leader and leader.mntr and leader.mntr.synced_followers or math.huge
  return math.min(in_sync + 1, ensemble.serving, ensemble.voters) <= ensemble.majority
end

-- Whether the leader has everybody with it: who cannot be reached from here is not down then. Of one that hangs the
-- leader may not know yet.
local function has_all(ensemble)
  local leader = ensemble.leader
  local learners = leader and (leader.later or leader.mntr or {}).learners
  return learners ~= nil and ensemble.members and learners >= #ensemble.members - 1
end

local function vote_of(member)
  return member.group and (" (group %s, weight %.0f)"):format(member.group, member.weight) or ""
end

-- The voters that a server knows, as a text to compare: of an observer the others need not know.
local function list_of(server)
  local list = {}
  for _, member in ipairs(server.members or {}) do
    list[#list + 1] = not member.observer and member.id .. "=" .. member.host .. vote_of(member) or nil
  end
  table.sort(list)
  return list[1] and table.concat(list, " ")
end

-- Whether two servers list the same voters, as far as that can be told from the names.
local function has_same_voters(server, other)
  local voters = {}
  for _, member in ipairs(server.members) do
    voters[member.id] = not member.observer and member or nil
  end
  for _, member in ipairs(other.members) do
    local twin = voters[member.id]
    if (not member.observer) ~= (twin ~= nil)
      or twin and (member_lists.is_same_host(twin.host, member.host) == false or vote_of(twin) ~= vote_of(member)) then
      return false
    end
    voters[member.id] = nil
  end
  return not next(voters)
end

local function is_loopback(host)
  return host == "localhost" or host == "::1" or host:find("^127%.") ~= nil
end

-- Whether a quorum of voters has the nodes that the leader has; itself among them.
local function has_agreeing_quorum(ensemble)
  local ids, number = serving_voters(ensemble, function(server)
    return server.mntr and not vitals.unrepaired_mismatches(server.mntr)
  end)
  if ensemble.majority then
    return number >= ensemble.majority
  end
  return core.is_quorum(ensemble.members, ids or {})
end

-- A member without data takes all from the leader, also where that is the one with the wrong data.
local function cure(ensemble)
  if not ensemble.together then
    return "do not delete anything. Stop the server, run `zklua server --check` to see what is intact, and use "
      .. "--salvage to recover it"
  elseif ensemble.members and has_agreeing_quorum(ensemble) then
    return "stop the server, move its version-2 directory elsewhere, and start it: it resynchronizes from the leader. "
      .. "Keep the old directory"
  end
  return "do not delete anything yet: the leader may be the corrupt server. Compare `zklua -s SERVER ls /` on each "
    .. "server. Then stop the corrupt servers, move their version-2 directories elsewhere, and start them: they "
    .. "resynchronize from the others"
end

local HUNG_DISK = "its disk has not answered for"

-- What a server that is not serving reports, and the advice for it, if a disk or a digest mismatch is the cause.
local function own_cause(server)
  local problem = server.fault and server.problem or ""
  if problem:find(HUNG_DISK, 1, true) then
    return problem, "check the disk of its dataDir and dataLogDir; the server rejoins when the disk responds"
  end
  return problem:match("^(.* because of a digest mismatch); (start a server .*)")
end

local function count_own_causes(ensemble)
  local number = 0
  for _, server in ipairs(ensemble.servers) do
    number = number + (own_cause(server) and 1 or 0)
  end
  return number
end

local function no_quorum_advice(ensemble)
  if ensemble.silent > 0 then
    return "start the servers that are down"
  elseif count_own_causes(ensemble) > 0 then
    return "a hung disk or a digest mismatch blocks the election: follow the advice for each server"
  end
  return "a leader election may be in progress; if this persists, check the server logs, the free disk space, and "
    .. "that the servers can reach each other on ports 2888 and 3888"
end

local function waiting_advice(ensemble, state)
  if state ~= "LOOKING" then
    return "check the server's log, whether its disk is full or slow, and that it can reach the other servers on "
      .. "ports 2888 and 3888"
  elseif not ensemble.is_led and count_own_causes(ensemble) > 0 then
    return "first fix the servers that report a hung disk or a digest mismatch"
  end
  return "start the servers that refuse connections; open ports 2888 and 3888 to the unreachable ones; use "
    .. "the same server.N entries in every zoo.cfg"
end

return {
  {
    name = "majority", fine = "the ensemble has a quorum", needs = { "together" },
    look = function(ensemble, tell)
      if not ensemble.is_led then
        tell("now", ensemble.serving == 0 and "no quorum: reads and writes are unavailable"
          or "no quorum: writes are unavailable", no_quorum_advice(ensemble))
      end
    end,
  },
  {
    name = "split", fine = "the servers form one ensemble with the same data",
    look = function(ensemble, tell)
      for _, server in ipairs(ensemble.servers) do
        if server.conflict then
          tell("now", server.conflict, "clients may see different data. Check that the connect string names one "
            .. "ensemble. If it does, stop the clients, back up every data directory, and compare the server.N "
            .. "entries and the myid of all servers", server.where)
        end
      end
    end,
  },
  {
    name = "answer", fine = "every server responds",
    look = function(ensemble, tell)
      for _, server in ipairs(ensemble.servers) do
        local outdated, correction = (server.warning or server.problem or ""):match("(outdated member list: .-); (.*)")
        local cause, remedy = own_cause(server)
        if outdated then
          tell("now", outdated, (correction:gsub("; %d+ of %d+ .*", "")), server.where)
        elseif server.fault == "down" and server.expires then
          tell("now", "cannot connect from this host: " .. server.problem,
            "the server is running; check its certificate: openssl "
            .. "x509 -noout -dates -ext subjectAltName -in FILE", server.where)
        elseif server.fault == "down" and has_all(ensemble) then
          tell("note", "unreachable from this host: " .. server.problem,
            "the server is connected to the leader; check for a firewall, or a host name that only the servers can "
            .. "resolve", server.where)
        elseif server.fault == "down" or server.fault == "hangs" then
          local is_last = ensemble.members and ensemble.leader and is_on_edge(ensemble)
          tell("now", "not responding: " .. server.problem, (not is_last and ""
            or ("one more failure %s lose the quorum: "):format(ensemble.majority and "will" or "can"))
            .. (server.fault == "down" and "start the server, and check the end of its log for why it stopped"
              or "check that the host is up and reachable; if the process is running, it is hung: `kill -9` it and "
              .. "restart it"),
            server.where)
        elseif server.fault == "full" then
          tell("now", "closes connections immediately: its per-host or total connection limit is reached",
            "find the clients with `ss -tnp`, or raise maxClientCnxns in zoo.cfg (`ulimit -n` if the server log "
            .. "reports that limit)",
            server.where)
        elseif server.fault then
          local state = server.problem:match(": ([LFO]%u+ING) ") -- of one of ours; others say no more than that
          if server.problem:find("this server has the data of another ensemble", 1, true) then
            tell("now", server.problem, "check which disk is mounted at its dataDir, and compare "
              .. "version-2/zklua.ensemble on all servers", server.where)
          elseif cause then
            tell("now", cause, remedy, server.where)
          elseif state or ensemble.serving > 0 then
            tell("now", server.problem, waiting_advice(ensemble, state), server.where)
          end
        end
      end
    end,
  },
  {
    name = "followers", fine = "all followers are in sync", needs = { "members", "leader" },
    look = function(ensemble, tell)
      local leader, silent = ensemble.leader, 0
      for _, server in ipairs(ensemble.servers) do
        silent = silent + (server.fault and 1 or 0)
        if (server.behind or 0) > 0 then
          tell("now", ("replication lag: %s transactions behind the leader"):format(when.count(server.behind)),
            "check for a slow disk or network link; clients of this server read stale data", server.where)
        end
      end
      local in_sync = leader.mntr and leader.mntr.synced_followers
      if in_sync and ensemble.voters - 1 - in_sync > silent then
        tell("now", ("only %.0f of %d followers are in sync with the leader"):format(in_sync, ensemble.voters - 1),
          "compare the server.N entries in every zoo.cfg, and check the server logs", leader.where)
      end
    end,
  },
  {
    name = "damage", fine = "no server reports corrupt data",
    look = function(ensemble, tell)
      for _, server in ipairs(ensemble.servers) do
        local mntr = server.mntr or {}
        local wrong = vitals.unrepaired_mismatches(mntr)
        if wrong then
          tell("now", ("data differs from %s: %s digest mismatches since startup"):format(
            ensemble.together and "the leader's" or "the transaction log", when.count(mntr.digest_mismatches_count)),
            cure(ensemble), server.where)
        elseif mntr.digest_mismatches_repaired_count then
          tell("note", "a digest mismatch was repaired: the leader's snapshot replaced this server's data",
            "check the server's log for the cause, and for where the old data is preserved", server.where)
        end
      end
    end,
  },
  {
    name = "number", fine = "the number of voters is odd", needs = { "majority" },
    look = function(ensemble, tell)
      if ensemble.voters == 2 then
        tell("soon", "only 2 voters: if either fails, the quorum is lost", "add a third server")
      elseif ensemble.voters % 2 == 0 then
        tell("note", ("%d voters tolerate no more failures than %d"):format(ensemble.voters,
          ensemble.voters - 1), "make one server an observer, or add a voter")
      end
    end,
  },
  {
    name = "machines", fine = "no single host runs a quorum of the voters", needs = { "members" },
    look = function(ensemble, tell)
      local votes, ids = {}, {}
      for _, member in ipairs(ensemble.members) do
        votes[member.host] = (votes[member.host] or 0) + (member.observer and 0 or 1)
        ids[member.host] = ids[member.host] or {}
        ids[member.host][member.id] = true
      end
      for host, number in pairs(votes) do
        if core.is_quorum(ensemble.members, ids[host]) then
          local most = number == ensemble.voters and "all" or ("%d of"):format(number)
          tell(is_loopback(host) and "note" or "soon",
            ("%s %d voters run on %s: if that host fails, the quorum is lost")
            :format(most, ensemble.voters, host), "run each server on a separate host")
        end
      end
    end,
  },
  {
    name = "identity", fine = "server IDs are unique", needs = { "members", "tells" },
    look = function(ensemble, tell)
      local owners = {}
      for _, server in ipairs(ensemble.servers) do
        local id = server.conf and server.conf.serverId
        if id and owners[id] then
          tell("now", ("duplicate server ID %.0f: also used by %s"):format(id, owners[id]),
            "set myid to the N of this server's server.N entry in zoo.cfg", server.where)
        elseif id then
          owners[id] = server.where
        end
      end
    end,
  },
  {
    name = "lists", fine = "all servers have the same member list", needs = { "members", "tells" },
    look = function(ensemble, tell)
      local first
      for _, server in ipairs(ensemble.servers) do
        local list = list_of(server)
        if first and list and not has_same_voters(first, server) then
          tell("soon", ("member list differs from that of %s: %s"):format(first.where, list),
            "use the same server.N entries in every zoo.cfg, and restart the servers whose file you change",
            server.where)
        elseif list and not first then
          first = server
        end
      end
    end,
  },
  {
    name = "versions", fine = "all servers run the same version", needs = { "together" },
    look = function(ensemble, tell)
      local first, other
      for _, server in ipairs(ensemble.servers) do
        local version = server.version
        first = first or version
        other = version ~= first and version or other
      end
      if other then
        tell("soon", ("some servers run %s and some %s"):format(first, other),
          "finish the rolling upgrade; upgrade the leader last")
      end
    end,
  },
  maxbuffer.ensemble_check,
  {
    name = "losses", fine = "the version has no known data-loss bug", needs = { "members" },
    look = function(ensemble, tell)
      for _, server in ipairs(ensemble.servers) do
        local version = server.version
        local loss = version and versions.loss(version)
        if loss then
          tell("soon", ("%s can lose committed writes when %s"):format(version, loss.what),
            ("upgrade to %s or later (%s)"):format(loss.fixed, loss.issue), server.where)
        end
      end
    end,
  },
  {
    name = "found", fine = "all servers were checked", needs = { "members" },
    look = function(ensemble, tell)
      local missing = #ensemble.members - #ensemble.servers
      if missing > 0 then
        tell("note", ("%d of %d servers were not checked: their client addresses are unknown"):format(missing,
          #ensemble.members), "list all servers: zklua doctor zk1:2181,zk2:2181,zk3:2181")
      end
    end,
  },
  {
    name = "words", fine = "the required four-letter commands are enabled",
    look = function(ensemble, tell)
      for _, server in ipairs(ensemble.servers) do
        if server.refused[1] and not server.where:find("^memory:") then
          tell("note", ("four-letter commands that other checks need are disabled: %s"):format(
            table.concat(server.refused, ", ")), "add to zoo.cfg: " .. words.WHITELIST, server.where)
        end
        if server.failure then
          tell("soon", "some checks could not run: " .. server.failure:gsub("^%u+: ", ""),
            "run doctor again; if this persists, check the server's load, maxClientCnxns and any proxy in front of it",
            server.where)
        end
      end
    end,
  },
}
