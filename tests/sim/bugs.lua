--- Bugs on purpose: each is a change of a source text that the trials have to find.
---
--- Fields: name; what it is; trial, the pattern whose trial finds it by seeds (from: a seed known
--- to find it, where bugs_spec.lua starts its search); matrix and fault, the scenario and the kind of fault of
--- the matrix of waits that find it; spec, the file of cases that does; or unseen, why nothing of
--- this does. Then the changes: a file, an old text that occurs once in it, and the new one.
---
--- `tools/bugs` lists and tries them.
local bugs = {
  -- Contending ------------------------------------------------------------------------------------
  {
    name = "no-search", trial = "queue", matrix = "lock", fault = "lost_after",
    what = "after a lost reply, the client does not check whether its node was created",
    { file = "lua/zklua/contender/ephemeral.lua",
      from = [[
    if node.unsure then
      local found, message, code = ephemeral.find(client, node, deadline)]],
      to = [[
    if false then
      local found, message, code = ephemeral.find(client, node, deadline)]] },
  },
  {
    name = "release-by-prefix", trial = "lock", matrix = "lock", fault = "cancelled",
    what = "a contender that leaves deletes every node with the same prefix",
    { file = "lua/zklua/contender/ephemeral.lua",
      from = "    if name:sub(1, #id) == id then",
      to = "    if name:sub(1, 3) == id:sub(1, 3) then" },
    { file = "lua/zklua/contender/ephemeral.lua",
      from = [[
      elseif stat and stat.ephemeral_owner == node.session.id then
        found[]],
      to = [[
      elseif stat then
        found[]] },
  },
  {
    name = "gives-up-cleaning", trial = "lock",
    what = "a cleanup that times out without a connection is not retried",
    { file = "lua/zklua/contender/ephemeral.lua",
      from = 'return retry.PASSING[code] or code == "TIMEOUT" or code == "NOTCONNECTED"',
      to = "return retry.PASSING[code]" },
  },
  {
    name = "no-cleaning", trial = "lock", matrix = "lock", fault = "timed_out",
    what = "a waiter that times out leaves its node in the wait queue",
    { file = "lua/zklua/contender/line.lua",
      from = [[
  if front ~= true then
    self:leave()]],
      to = [[
  if front == nil then
    self:leave()]] },
  },
  {
    name = "no-cleaning-when-cancelled", matrix = "lock", fault = "cancelled",
    what = "a cancelled waiter leaves its node in the wait queue",
    { file = "lua/zklua/contender/line.lua",
      from = [[
  if front ~= true then
    self:leave()]],
      to = [[
  if front ~= true and code ~= "CANCELLED" then
    self:leave()]] },
  },
  {
    name = "keeps-its-watch", matrix = "lock", fault = "timed_out",
    what = "a waiter that gives up does not remove its watch",
    { file = "lua/zklua/contender/line.lua",
      from = [[
    client:unwatch(path, "data", event)
]],
      to = "" },
  },
  {
    name = "believes-the-watch", trial = "lock",
    what = "a woken waiter assumes that it is first, without listing the contenders again",
    { file = "lua/zklua/contender/line.lua",
      from = "  return nil, why, reason", to = "  return woken, why, reason" },
  },
  {
    name = "waits-for-nothing", trial = "lock",
    what = "a contender waits although its predecessor was deleted before the watch was set",
    { file = "lua/zklua/contender/line.lua",
      from = [[
  if not data then
    return nil, message, what ~= "NONODE" and what or nil
  end]],
      to = [[
  if not data and what ~= "NONODE" then
    return nil, message, what
  end]] },
  },
  {
    name = "watches-the-first",
    what = "a contender watches the first node in the wait queue instead of its predecessor",
    unseen = "correct but slow: every release wakes all waiters. tests/lua/recipes/lock_spec.lua "
      .. "counts the requests of a hand-off",
    { file = "lua/zklua/contender/line.lua",
      from = "near = (not near or entry.distance > near.distance) and entry or near",
      to = "near = (not near or entry.distance < near.distance) and entry or near" },
  },
  {
    name = "no-sync", spec = "tests/sim/behind_spec.lua",
    what = "after a lost reply, the client reads from a possibly lagging server without a sync",
    { file = "lua/zklua/contender/ephemeral.lua",
      from = [[
  local ok, message, code = client:sync(parent, limit)
]],
      to = [[
  local ok, message, code = true, nil, nil
]] },
  },
  {
    name = "no-sync-claim", spec = "tests/sim/behind_spec.lua",
    what = "after a lost reply, a consumer looks for its claim without a sync",
    { file = "lua/zklua/recipes/queue/claim.lua", from = "client:sync(self.place.claims, limit)", to = "true" },
  },
  {
    name = "no-sync-leader", spec = "tests/sim/behind_spec.lua",
    what = "after a lost reply, a static candidate looks for its leader node without a sync",
    { file = "lua/zklua/contender/office.lua", from = "client:sync(node.path, { deadline = deadline })", to = "true" },
  },
  {
    name = "lost-is-refusal", matrix = "lock", fault = "outer_lost",
    what = "a write that LOST interrupts counts as not applied",
    { file = "lua/zklua/base/errors.lua", from = "local NOT_APPLIED = {", to = "local NOT_APPLIED = { LOST = true," },
  },
  {
    name = "no-guard", trial = "lock",
    what = "fenced writes do not check the holder's node",
    { file = "lua/zklua/contender/fenced.lua", from = "    inner:check(path)", to = '    inner:check("/")' },
    { file = "lua/zklua/contender/fenced.lua",
      from = [[
  if not held._node.session.alive then
    held:_lose_because("the session has ended") -- nothing]],
      to = [[
  if false then
    held:_lose_because("the session has ended") -- nothing]] },
  },
  {
    name = "leads-on", trial = "election", matrix = "lock", fault = "expired",
    what = "a leader is not notified that its session expired, and its writes are not fenced",
    { file = "lua/zklua/contender/held.lua",
      from = [[
function Held:_lose_because(reason)]],
      to = [[
function Held:_lose_because(reason)
  if reason == SESSION_ENDED then
    return
  end]] },
    { file = "lua/zklua/contender/fenced.lua", from = "    inner:check(path)", to = '    inner:check("/")' },
  },
  {
    name = "reads-while-written", trial = "rwlock",
    what = "a reader does not wait for an earlier writer",
    { file = "lua/zklua/contender/dialect.lua",
      from = '"/lock" or "/write")] = true', to = '"/lock" or "/write")] = kind == "write"' },
  },
  {
    name = "reads-at-the-end", trial = "rwlock",
    what = "a writer that downgrades to a reader is queued after the waiters",
    { file = "lua/zklua/recipes/rwlock.lua",
      from = "id .. suffix .. number), readers.id,\n    { ephemeral = true,",
      to = "id .. suffix), readers.id,\n    { ephemeral = true, sequential = true," },
  },
  {
    name = "keeps-its-place", trial = "semaphore",
    what = "a permit holder stays in the wait queue",
    { file = "lua/zklua/recipes/semaphore/permits.lua",
      from = "client:transaction():delete(place.path)", to = 'client:transaction():check("/")' },
  },
  {
    name = "one-permit-more", trial = "semaphore", from = 21,
    what = "permits acquired while the limit changes are not counted against the new limit",
    { file = "lua/zklua/recipes/semaphore/permits.lua", from = "  if stored then", to = "  if false then" },
  },
  {
    name = "keeps-what-it-has", trial = "multilock",
    what = "a multilock that fails keeps the locks that it has acquired",
    { file = "lua/zklua/recipes/multilock.lua",
      from = "    if not ok or not held then\n      together.release(parts)",
      to = "    if not ok or not held then" },
  },
  {
    name = "deposed", trial = "election", from = 58,
    what = "an appointment removes a candidate that has become the leader meanwhile",
    { file = "lua/zklua/recipes/election/candidates.lua",
      from = "    :set(leader, asked, { version = read[1].stat.version })\n", to = "" },
  },
  -- Queues ----------------------------------------------------------------------------------------
  {
    name = "deleted-before-done", trial = "queue",
    what = "an item is deleted when it is taken, not when it is done",
    { file = "lua/zklua/recipes/queue/item.lua",
      from = "  local path, node = lease.path, lease.node\n",
      to = "  local path, node = lease.path, lease.node\n  place.client:delete(path)\n" },
  },
  {
    name = "adopts-foreign", spec = "tests/sim/queue_spec.lua",
    what = "after a lost reply, a worker mistakes another worker's claim for its own",
    { file = "lua/zklua/recipes/queue/claim.lua",
      from = "    return is_ours and self:node(", to = "    return self:node(" },
  },
  {
    name = "taken-twice", spec = "tests/sim/queue_spec.lua",
    what = "a take whose reply was lost counts as successful, even if another consumer took the item",
    { file = "lua/zklua/recipes/queue/acknowledge.lua",
      from = "  if done then\n    return (unleased_items.new(",
      to = "  if done or item._is_unsure then\n    return (unleased_items.new(" },
  },
  {
    name = "lost-untold", matrix = "queue_once", fault = "expired_after",
    what = "with at-most-once delivery, an item lost with the session is not reported",
    { file = "lua/zklua/recipes/queue/acknowledge.lua",
      from = "item._is_unsure and not is_left(item) then", to = "false then" },
  },
  {
    name = "taken-early", trial = "queue", from = 12,
    what = "a delayed item is taken before it is due",
    { file = "lua/zklua/recipes/queue/view/listing.lua",
      from = "ranks, scan.now or 0,", to = "ranks, (scan.now or 0) + (ahead and 0 or 500)," },
  },
  {
    name = "clock-ahead", trial = "queue", from = 27,
    what = "the server's time is measured from the request, not from the reply",
    { file = "lua/zklua/recipes/queue/clock.lua",
      from = "at = client.runtime:now()", to = "at = asked" },
  },
  {
    name = "standby-never-polls", trial = "queue_fleet",
    what = "an idle consumer relies on those before it, although they may be paused",
    { file = "lua/zklua/recipes/queue/supply.lua",
      from = "is_lazy and check_at or", to = "is_lazy and math.huge or" },
  },
  {
    name = "retry-drops-id", trial = "queue_fleet", from = 5,
    what = "a delayed retry loses the item's id",
    { file = "lua/zklua/recipes/queue/delayed_retry.lua",
      from = "id = old_id and", to = "id = false and" },
  },
  {
    name = "retry-drops-count", trial = "queue_fleet", from = 18,
    what = "a delayed retry loses the count of attempts",
    { file = "lua/zklua/recipes/queue/delayed_retry.lua",
      from = "if item._count > 0 or record then", to = "if false then" },
  },
  {
    name = "retry-early", trial = "queue_fleet",
    what = "a delayed retry is due after half of its delay",
    { file = "lua/zklua/recipes/queue/delayed_retry.lua",
      from = "clock.due(client, delay,", to = "clock.due(client, delay / 2," },
  },
  {
    name = "suspect-not-alone", trial = "queue_fleet", from = 13,
    what = "an item that was running in a crash runs beside others",
    { file = "lua/zklua/recipes/queue/worker/isolate.lua",
      from = "local suspect = isolate > 0 and", to = "local suspect = false and" },
  },
  -- Barriers, members, values, streams ------------------------------------------------------------
  {
    name = "one-is-missing", trial = "barrier",
    what = "a barrier opens while one party is missing",
    { file = "lua/zklua/recipes/barrier/round.lua",
      from = "_parties = party.parties,", to = "_parties = party.parties - 1," },
  },
  {
    name = "old-ready-opens", trial = "barrier",
    what = "a barrier left open by an earlier round lets the next round pass",
    { file = "lua/zklua/recipes/barrier/round.lua",
      from = "  elseif upto >= self._node.czxid then", to = "  else" },
  },
  {
    name = "opened-by-a-rumour", trial = "gate",
    what = "a waiter passes a gate at any watch event",
    { file = "lua/zklua/recipes/gate.lua",
      from = 'opened = opened or change.type == "deleted"', to = "opened = change ~= nil" },
  },
  {
    name = "reported-twice", trial = "countdown",
    what = "a report that is retried after a lost reply gets a new name",
    { file = "lua/zklua/recipes/countdown.lua",
      from = "client:transaction():without_stats():create(path, self._id)",
      to = "client:transaction():create(path .. require('zklua.core').random_hex(2), self._id)" },
  },
  {
    name = "not-made-again", trial = "member", matrix = "member", fault = "expired",
    what = "a member's node is not recreated in a new session",
    { file = "lua/zklua/recipes/member.lua",
      from = [[
      made, message, code = make(self, client:never())
]],
      to = [[
      if client.connection.expiries == 0 then
        made, message, code = make(self, client:never())
      end
]] },
  },
  {
    name = "own-past-in-the-way", trial = "standstill",
    what = "a member mistakes the node of its previous session for another member's, and waits",
    { file = "lua/zklua/recipes/member.lua",
      from = '      elseif stat and (is_own(self, stat) or self._replaces[stat.ephemeral_owner]) then',
      to = "      elseif false then" },
  },
  {
    name = "old-data-made-again", trial = "member", matrix = "member", fault = "expired",
    what = "a member's node is recreated with its initial data",
    { file = "lua/zklua/recipes/member.lua",
      from = "_data = data, _owners", to = "_data = data, _first = data, _owners" },
    { file = "lua/zklua/recipes/member.lua",
      from = "client:create(path, self._data,", to = "client:create(path, self._first," },
  },
  {
    name = "old-list", trial = "group",
    what = "a group watcher mistakes recreated members for the ones that it knows",
    { file = "lua/zklua/recipes/group.lua",
      from = " and a[MZXID] == b[MZXID] and a[SINCE] == b[SINCE] and a[DATA] == b[DATA]", to = "" },
  },
  {
    name = "done-again", trial = "once",
    what = "a waiter repeats a job that was already done in this period",
    { file = "lua/zklua/recipes/once/records.lua",
      from = "- success_first.start < settings.every", to = "< success_first.start" },
  },
  {
    name = "calls-unrecorded", trial = "once",
    what = "a call that skips leaves no record, so the period ends early for callers that poll",
    { file = "lua/zklua/recipes/once.lua", from = "if called ~= history.called then", to = "if false then" },
  },
  {
    name = "dead-not-counted", trial = "once", from = 211,
    what = "a run whose machine crashed does not count as a failure",
    { file = "lua/zklua/recipes/once.lua",
      from = '      run.state = "failed"\n', to = '      run.state = "dead"\n' },
    { file = "lua/zklua/recipes/once/records.lua",
      from = 'elseif run.state ~= "running" and', to = 'elseif run.state == "failed" and' },
  },
  {
    name = "replaces-unseen", trial = "settings",
    what = "published settings overwrite a concurrent version",
    { file = "lua/zklua/recipes/settings.lua",
      from = 'or "", { version = version })', to = 'or "")' },
  },
  {
    name = "unfit-passed-on", trial = "settings",
    what = "subscribers receive a version that fails validation",
    { file = "lua/zklua/recipes/settings/follower.lua",
      from = "value = self:value_of(data, stat)", to = "value = data" },
  },
  {
    name = "instances-stay-old", trial = "discovery",
    what = "a service's instances are never read again",
    { file = "lua/zklua/recipes/discovery.lua",
      from = "if followed.revision ~= state.revision then", to = "if not followed.revision then" },
  },
  {
    name = "result-overlooked", trial = "share",
    what = "the lock holder does not check whether a result already exists",
    { file = "lua/zklua/recipes/share.lua",
      from = "local data, stat, code = client:get(path, { deadline = client:answered(deadline) })",
      to = 'local data, stat, code = nil, nil, "NONODE"' },
  },
  {
    name = "stops-short", trial = "journal", from = 37,
    what = "a reader mistakes a partial read for the whole journal",
    { file = "lua/zklua/recipes/journal/reader.lua",
      from = "zxid, count = entries.zxid or stat.mzxid,", to = "zxid, count = stat.mzxid," },
    { file = "lua/zklua/recipes/journal/reader.lua", from = "zxid = 0 -- in a copy", to = "-- in a copy" },
  },
  {
    name = "trimmed-early", trial = "journal",
    what = "journal entries are trimmed before they are old enough",
    { file = "lua/zklua/recipes/journal.lua",
      from = "#numbers, now - keep, limit,", to = "#numbers, now, limit," },
    { file = "lua/zklua/recipes/journal.lua",
      from = "youngest.ctime >= now - keep", to = "youngest.ctime >= now" },
  },
  {
    name = "let-go-too-soon", trial = "partition",
    what = "an item is released while its owner is still working on it",
    { file = "lua/zklua/contender/shares.lua",
      from = "    self._leaving[name] = true\n",
      to = [[
    self._leaving[name] = true
    if self._held[name] then
      self._client.runtime:daemon(self._held[name].release, self._held[name])
    end
]] },
  },
  {
    name = "cut-short-is-done", trial = "tasks",
    what = "a task that was interrupted for reassignment counts as done",
    { file = "lua/zklua/recipes/tasks/errand.lua",
      from = "if runtime:current():cut_short() or is_excused", to = "if is_excused" },
  },
  {
    name = "moved-task-counts", trial = "tasks",
    what = "an attempt that was interrupted for reassignment spends a try",
    { file = "lua/zklua/recipes/tasks/errand.lua",
      from = 'conclude(self, "waiting", past.tries,', to = 'conclude(self, "waiting", self.tries,' },
  },
  {
    name = "notes-without-the-lock", trial = "tasks",
    what = "a worker records a task's state without checking that it still owns the task",
    { file = "lua/zklua/recipes/tasks/records.lua",
      from = "local transaction = self.held:transaction()", to = "local transaction = client:transaction()" },
  },
  {
    name = "value-stays-old", trial = "live",
    what = "a live value is not read again after a reconnection",
    { file = "lua/zklua/client/mirror/updater.lua",
      from = [[
    elseif event.type == "gap" then
      self.dirty = nil
]],
      to = [[
    elseif event.type == "gap" then
]] },
  },
  {
    name = "watch-not-retried", spec = "tests/lua/session/watch_renewal_spec.lua",
    what = "a persistent watch is not set again if a new session loses its connection meanwhile",
    { file = "lua/zklua/session/watches.lua",
      from = '"CONNECTIONLOSS" then\n      listen_again(self, kind, path, listener)', to = '"CONNECTIONLOSS" then' },
  },
  {
    name = "no-gap", trial = "stream",
    what = "a watch stream does not report that it may have missed events",
    { file = "lua/zklua/client/stream.lua",
      from = [[
  if self.closed then
    return
  end
  local kind = event.type]],
      to = [[
  if self.closed or event.type == "gap" then
    return
  end
  local kind = event.type]] },
  },
  -- Numbers ---------------------------------------------------------------------------------------
  {
    name = "counted-again", trial = "counter", matrix = "counter", fault = "expired_after",
    what = "an addition with an unknown outcome is repeated in the next session",
    { file = "lua/zklua/recipes/counter/writer.lua",
      from = "not (call.is_spare and retry.passes(self.client, code))", to = "not retry.passes(self.client, code)" },
  },
  {
    name = "blind-write", trial = "ids",
    what = "read-modify-write does not check for a concurrent write",
    { file = "lua/zklua/client/update.lua",
      from = "return versions.set(client, path, data, { version = version,", to = "return client:set(path, data, {" },
  },
  -- The client ------------------------------------------------------------------------------------
  {
    name = "happens-twice", trial = "repeatable",
    what = "a retried write does not check whether it was already applied",
    { file = "lua/zklua/client/repeatable.lua",
      from = '{ "set", proof.path, "", proof.count or 0 }', to = '{ "set", proof.path, "", -1 }' },
  },
  {
    name = "proof-in-doubt", trial = "repeatable",
    what = "the marker node of a write with an unknown outcome is reused for the next write",
    { file = "lua/zklua/client/repeatable.lua",
      from = [[
  remove(session, proof)
  return undone]],
      to = [[
  keep(session, proof)
  return undone]] },
  },
  {
    name = "data-before-event", trial = "core",
    what = "a watch event is delivered after the replies that followed it",
    { file = "lua/zklua/session/driver.lua",
      from = [[
  local replies = 0
  while true do]],
      to = [[
  local replies, late = 0, {}
  while true do]] },
    { file = "lua/zklua/session/driver.lua",
      from = [[
    if kind == nil then
]],
      to = [[
    if kind ~= "watch" and kind ~= "reply" then
      for _, event in ipairs(late) do
        handler:watch(event[1], event[2], event[3], event[4])
      end
      late = {}
    end
    if kind == nil then
]] },
    { file = "lua/zklua/session/driver.lua",
      from = "      handler:watch(a, b, c, d)", to = "      late[#late + 1] = { a, b, c, d }" },
  },
  {
    name = "tick-before-feed", trial = "standstill",
    what = "timeouts are checked before pending input is read",
    { file = "lua/zklua/session/driver.lua",
      from = [[
    if not is_woken then
      scheduler.sleep(0)
]],
      to = [[
    if not is_woken then
]] },
  },
  {
    name = "valid-without-clock", trial = "standstill",
    what = "a holder treats its lock as valid until notified, however much time has passed",
    { file = "lua/zklua/session/session.lua",
      from = "  return self.alive and self.core:valid()", to = "  return self.alive" },
  },
  {
    name = "renewal-tells-nobody", trial = "lock",
    what = "watchers are not notified when a new session replaces theirs",
    { file = "lua/zklua/session/watches.lua",
      from = [[
  fire_one_shots(self, { type = "gap" })
]],
      to = "" },
  },
  -- The cores, in C -------------------------------------------------------------------------------
  {
    name = "watch-forgotten", trial = "lock",
    what = "watches are not registered again after a reconnection",
    { file = "src/client/watches.c",
      from = [[
    zkl_list_join(&watches->unasked, &watches->asked);
}

static size_t path_bytes]],
      to = [[
    (void)watches;
}

static size_t path_bytes]] },
  },
  {
    name = "missed-events-dropped", trial = "core",
    what = "watches are registered again with the current zxid, so missed events are never delivered",
    { file = "src/client/links.c",
      from = "        .zxid = client->links[main].asked_zxid,", to = "        .zxid = INT64_MAX," },
  },
  {
    name = "early-answer", trial = "core",
    what = "the server acknowledges writes before they are durable",
    { file = "src/lua/log.c",
      from = [[
    zkl_push_slice(L, logged.payload);
    return 2;]],
      to = [[
    zkl_push_slice(L, logged.payload);
    zkl_server_committed(hosted->core, logged.zxid, zkl_hosted_clock(hosted));
    return 2;]] },
  },
  {
    name = "never-expires", trial = "lock",
    what = "the server never expires a session",
    { file = "src/server/sessions.c",
      from = "            if (session->expires_ms <= own_ms) return session;",
      to = "            if (session->expires_ms < 0) return session;" },
  },
  {
    name = "expires-early", trial = "core",
    what = "the server expires sessions one tick early",
    { file = "src/server/sessions.c",
      from = "tick_after(sessions, own_ms + timeout_ms);",
      to = "tick_after(sessions, own_ms + timeout_ms) - sessions->tick_ms;" },
  },
  {
    name = "stall-forgiven-twice", trial = "core",
    what = "a session that the server hears when it wakes is also given the time of the stall",
    { file = "src/server/serve.c",
      from = "    zkl_sessions_limit(&server->sessions, server->clock.now_ms);\n", to = "" },
  },
  {
    name = "ephemeral-stays", trial = "lock",
    what = "one ephemeral node survives its session",
    { file = "src/server/transactions/prepare_session.c",
      from = "    struct zkl_list *link = owner->nodes.next;",
      to = "    struct zkl_list *link = owner->nodes.next->next;" },
    { file = "src/server/effects.c",
      from = "    while ((owner = zkl_tree_owner(&server->tree, id)) != NULL) {",
      to = "    while ((owner = zkl_tree_owner(&server->tree, id)) != NULL && id == 0) {" },
  },
  {
    name = "numbers-again", trial = "core",
    what = "sequence numbers are reused after nodes are deleted",
    { file = "src/server/transactions/prepare_create.c",
      from = "int32_t number = parent->record.stat.cversion;",
      to = "int32_t number = parent->record.stat.children_count;" },
  },
  {
    name = "any-version", trial = "core",
    what = "the server does not compare versions",
    { file = "src/server/transactions/prepare_change.c",
      from = "return asked == -1 || asked == current ? 0",
      to = "return asked == -1 || asked == current || asked >= 0 ? 0" },
  },
  {
    name = "fires-again", trial = "lock",
    what = "the server keeps a one-shot watch after it has fired",
    { file = "src/server/connections/watches.c",
      from = "if (entry->kind & ONE_SHOT) drop", to = "if (entry->kind & ONE_SHOT & 0) drop" },
  },
  {
    name = "early-ack", spec = "tests/c/store/crash_spec.lua",
    what = "the server treats a batch of the transaction log as durable without an fsync",
    { file = "src/store/log.c",
      from = [[
    if (status == 0) status = files->sync(files->context, log->file);
    if (status == 0) log->position += (int64_t)size;]],
      to = [[
    if (status == 0) log->position += (int64_t)size;]] },
  },
  {
    name = "no-directory-sync", spec = "tests/c/store/crash_spec.lua",
    what = "the server never syncs a directory after it has created or renamed a file",
    { file = "src/store/names.c",
      from = "return files->sync_directory(files->context, directory);",
      to = "return files == NULL || directory == NULL;" },
  },
}

for _, module in ipairs({ "sim.ensemble.bugs", "sim.reconfig.bugs", "sim.failover.bugs", "sim.progress.bugs",
  "sim.trusting.bugs", "sim.bugs_overlap" }) do
  for _, bug in ipairs(require(module)) do
    bugs[#bugs + 1] = bug
  end
end

return bugs
