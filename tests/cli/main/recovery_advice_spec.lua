-- The advice for corrupt or missing data depends on what other servers can do. The tests follow it literally.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local file = require("support.file")
local program = require("support.program")

local ZKLUA = program.zklua()
local ALL = { 1, 2, 3 }
local FETCH = "1%. check that the other members have a leader %(zklua status%); 2%. with this server stopped, move all "
  .. "files out of ([^;]+); 3%. start it"
local COPY = "1%. stop all members; 2%. move all files out of ([^;]+); 3%. copy in their place those of the other voter"
local SOLE = "a quorum by itself.*1%. check that no other member has a leader.*3%. only if the other members"

-- Shell commands, run in the member's version-2.
local DAMAGES = {
  { "deleted snapshots and logs", "rm snapshot.* log.*" },
  { "deleted logs", "rm log.*" },
  { "deleted snapshots", "rm snapshot.*", preflight = "otherwise a snapshot is missing: run `zklua server %-%-check" },
  { "corrupt snapshots", "for name in snapshot.*; do : >$name; done" },
  { "a corrupt log", "for name in log.*; do printf XXXX | dd of=$name bs=1 seek=40 conv=notrunc 2>/dev/null; done" },
  { "a truncated log", "truncate -s 50 log.*" },
  { "a renamed log", "mv log.*001 log.100000002" },
  { "writes of a standalone server", "echo 1 >zklua.alone", alone = "remove zklua.alone", needs_role = true },
  { "a corrupt zklua.mark", "echo x >zklua.mark", alone = "remove the file" },
  { "a corrupt epoch file", "echo x >currentEpoch", alone = "remove acceptedEpoch and currentEpoch" },
  { "contradictory epoch files", "echo 99 >currentEpoch", alone = "remove acceptedEpoch and currentEpoch" },
}

describe("the advice for corrupt data #once", function()
  local servers

  local function sh(script)
    local result = program.run({ "sh", "-ec", script }, { cwd = servers.directory })
    assert.equal(0, result.code, result.stderr)
  end

  local function config(id)
    return ("%s/%d/zoo.cfg"):format(servers.directory, id)
  end

  -- Starts the members, writes /app, and stops member 1 once it has logged that.
  local function begin(voters, settings, more)
    servers = Processes.new(settings)
    for _, id in ipairs(voters) do
      sh(("mkdir -p %d/version-2; touch %d/initialize"):format(id, id))
      servers:start(id, voters, { more = id == 1 and more and more(servers.directory) or nil })
      if id == 2 and voters == ALL and not settings then -- a late member 1 would not log the first transaction
        servers:leader({ 1, 2 })
      end
    end
    servers:leader(voters)
    assert.equal(0, servers:run(1, "create", "/app", "v1").code)
    assert(apache.wait_for(60, function()
      return program.run({ "grep", "-rqs", "/app", "1", "logs" }, { cwd = servers.directory }).code == 0
    end))
    servers:stop(1)
  end

  local function refusal(...)
    local result = program.run({ ZKLUA, "server", ... })
    assert.equal(1, result.code, result.stderr)
    return result.stderr:match("[^\n]*cannot serve[^\n]*") or result.stderr
  end

  local function move_files_out(directories)
    for directory in directories:gmatch("/%S+") do
      sh(("find %s -type f -exec mv -t \"$(mktemp -dp .)\" {} +"):format(directory))
    end
  end

  local function restart_and_read(id)
    servers.running[id] = program.start({ ZKLUA, "server", config(id) })
    servers:await(id, "Mode: ")
    assert.equal("v1", servers:run(id, "get", "/app").stdout:match("v1"))
  end

  after_each(function()
    servers:close()
  end)

  it("tells a member to fetch the data, at a start, in --check, doctor and preflight #heavy", function()
    begin(ALL, "datadir.autocreate=false\ndb.autocreate=false")
    sh("cp -a 1/version-2 intact")
    for _, damage in ipairs(DAMAGES) do
      sh("rm -r 1/version-2; cp -a intact 1/version-2; cd 1/version-2; " .. damage[2])
      local doctor = program.run({ ZKLUA, "--json", "doctor", config(1) }).stdout
      assert.matches("this ensemble member can fetch", doctor, 1, true, damage[1])
      local said = refusal(config(1))
      for _, text in ipairs({ said, refusal("--check", config(1)) }) do
        assert.equal(servers.directory .. "/1/version-2", text:match(FETCH), text)
        assert.not_matches("salvage", text)
      end
      assert.matches(damage.preflight or FETCH, program.run({ ZKLUA, "--json", "preflight", config(1) }).stdout)
      if not damage.needs_role then
        assert.matches("an ensemble member can fetch .* Only for a standalone server or a sole voter: ",
          refusal("--check", servers.directory .. "/1"))
      end
      servers:leader({ 2, 3 })
      move_files_out(said:match(FETCH))
      restart_and_read(1)
      servers:stop(1)
    end
  end)

  for lost, tag in pairs({ ["logs/version-2/*"] = "", ["1/version-2/*"] = " #heavy" }) do
    it("names both directories if there is a dataLogDir, after rm " .. lost .. tag, function()
      begin(ALL, nil, function(directory) return "dataLogDir=" .. directory .. "/logs" end)
      sh("rm " .. lost)
      local said = refusal(config(1))
      assert.matches("check that the disk is mounted", said, 1, true)
      assert.not_matches("alone", said)
      assert.equal(("%s/1/version-2 and %s/logs/version-2"):format(servers.directory, servers.directory),
        said:match(FETCH))
      move_files_out(said:match(FETCH))
      restart_and_read(1)
    end)
  end

  it("tells one of two voters to copy the other's files #heavy", function()
    begin({ 1, 2 }, "db.autocreate=false")
    sh("rm 1/version-2/log.*")
    local directories = assert(refusal(config(1)):match(COPY))
    assert.equal(directories, refusal("--check", config(1)):match(COPY))
    servers:stop(2)
    move_files_out(directories)
    sh("cp -a 2/version-2/. 1/version-2")
    servers:start(2, { 1, 2 })
    restart_and_read(1)
  end)

  it("never tells a sole voter or a standalone server to discard its data #heavy", function()
    begin({ 1 }, "standaloneEnabled=false")
    sh("cp -a 1/version-2 intact")
    local text = file.read(config(1))
    local variants = {
      observed = text .. servers:line(2):gsub("participant", "observer") .. "\n",
      weighted = text .. servers:line(2) .. "\ngroup.1=1:2\nweight.1=2\nweight.2=1\n",
      standalone = text:gsub("standaloneEnabled=false", ""), single = text,
    }
    for name, variant in pairs(variants) do
      file.write(config(1), variant)
      for _, damage in ipairs(DAMAGES) do
        sh("rm -r 1/version-2; cp -a intact 1/version-2; cd 1/version-2; " .. damage[2])
        local ignores = name == "standalone" and damage[1]:find("epoch") -- a start does not read these files
        local refuses = name ~= "standalone" or not damage.needs_role
        local reports = refuses and { refusal("--check", config(1)), not ignores and refusal(config(1)) or nil } or {}
        for _, said in ipairs(reports) do
          assert.matches(damage.alone or "--salvage", said, 1, true)
          assert.not_matches("move all files", said)
          assert.equal(name ~= "standalone", said:find(SOLE) ~= nil, name .. ": " .. said)
        end
      end
    end
    file.write(config(1), text)
    sh("rm 1/version-2/acceptedEpoch 1/version-2/currentEpoch")
    restart_and_read(1)
  end)

  it("uses the list in zklua.members if it is newer than that in zoo.cfg #heavy", function()
    begin({ 1 }, "standaloneEnabled=false\nreconfigEnabled=true\nskipACL=yes")
    local original = file.read(config(1))
    restart_and_read(1)
    for id = 2, 3 do
      servers:start(id, id == 2 and { 1, 2 } or ALL)
      servers:await(id, "Mode: ")
      assert.equal(0, servers:run(1, "reconfig", "-add", servers:line(id)).code)
    end
    assert(apache.wait_for(60, function()
      return file.read(servers.directory .. "/1/version-2/zklua.members"):find("^# committed[^#]*server%.3[^#]*$")
    end))
    servers:stop(1)
    assert.equal(0, servers:run(servers:leader({ 2, 3 }), "create", "/later").code)
    file.write(config(1), original)
    sh("rm 1/version-2/log.*")
    local said = refusal(config(1))
    for _, text in ipairs({ said, refusal("--check", config(1)),
      program.run({ ZKLUA, "--json", "preflight", config(1) }).stdout }) do
      assert.matches(FETCH .. " once its zoo.cfg lists the same members as the leader", text)
      assert.not_matches("salvage", text)
    end
    assert.matches("do not start a single member",
      program.run({ ZKLUA, "server", "--salvage", config(1), servers.directory .. "/out" }).stdout)

    -- A start does not use the stored list in the first two cases. In the others, the role is in doubt.
    local members = servers.directory .. "/1/version-2/zklua.members"
    local stored, both = file.read(members), FETCH .. ".*Only for a standalone server or a sole voter"
    for _, case in ipairs({
      { original .. "reconfigEnabled=false\n", stored, SOLE }, { original .. "version=7f00000000\n", stored, SOLE },
      { original, (stored:gsub("committed", "proposed")), both }, { original, "corrupt\n", both },
    }) do
      file.write(config(1), case[1])
      file.write(members, case[2])
      assert.matches(case[3], refusal("--check", config(1)))
    end

    move_files_out(said:match(FETCH))
    servers:start(1, ALL)
    servers:await(1, "Mode: follower")
    assert.equal(0, servers:run(1, "get", "/later").code)
  end)

  it("reads the member list as a start does, and no file that another setting names #heavy", function()
    begin({ 1 }, "standaloneEnabled=false")
    sh("rm 1/version-2/log.*; mkfifo pipe")
    local text = file.read(config(1))
    for _, variant in ipairs({ text .. servers:line(1) .. "\n", (text:gsub("server%.1", "server.+1")),
      text .. ("%s\n%s\n"):format(servers:line(2), (servers:line(2):gsub("participant", "observer"))) }) do
      file.write(config(1), variant)
      assert.matches(SOLE, refusal(config(1)))
      assert.matches(SOLE, refusal("--check", config(1)))
    end
    file.write(config(1), text .. ("tickTime=x\ndigestUsersFile=%s/pipe\n"):format(servers.directory))
    assert.matches(SOLE, refusal("--check", config(1)))
    file.write(config(1), text .. "server.2=invalid\n")
    assert.matches(FETCH .. ".*Only for a standalone server or a sole voter", refusal("--check", config(1)))
    file.write(config(1), text)
    assert.matches(SOLE, program.run({ "sh", "-c", 'cat 1/zoo.cfg >pipe & exec "$0" --json preflight pipe', ZKLUA },
      { cwd = servers.directory }).stdout)
  end)

  it("names snapshot.trust.empty for the logs of ZooKeeper 3.4 before its first snapshot #heavy", function()
    begin(ALL)
    sh("cd 1/version-2; rm snapshot.* zklua.*")
    local function run(command)
      return program.run({ ZKLUA, "--json", command, config(1) }).stdout
    end
    for _, text in ipairs({ refusal(config(1)), refusal("--check", config(1)), run("doctor"), run("preflight") }) do
      assert.matches("if the data is from ZooKeeper 3.4, add snapshot.trust.empty=true to zoo.cfg", text, 1, true)
      assert.not_matches("transactions are missing", text)
    end
    assert.not_matches("move all files", run("preflight"))
    file.write(config(1), file.read(config(1)) .. "snapshot.trust.empty=true\n")
    assert.not_matches("add snapshot.trust.empty", run("preflight"))
    restart_and_read(1)
  end)

  it("warns against starting one member from an incomplete salvage #heavy", function()
    begin(ALL)
    local function salvage(out)
      return program.run({ ZKLUA, "server", "--salvage", config(1), servers.directory .. out })
    end
    assert.not_matches("single member", salvage("/whole").stdout)
    sh("rm 1/version-2/log.*")
    local result = salvage("/part")
    assert.equal(3, result.code)
    assert.matches("do not start a single member of an ensemble from this result", result.stdout, 1, true)
  end)

  -- As in a directory of Apache ZooKeeper's, no zklua.mark shows that there was data.
  it("does not let an empty member win with the epoch of its deleted data #heavy", function()
    begin(ALL)
    assert.equal(0, servers:run(servers:leader({ 2, 3 }), "create", "/both").code)
    servers:stop(2)
    servers:stop(3)
    sh("cd 1/version-2; rm snapshot.* log.* zklua.mark; echo 50 | tee acceptedEpoch >currentEpoch")
    servers:start(1, ALL):says("currentEpoch was 50; this member starts as an empty one", "stderr")
    servers:start(2, ALL)
    servers:await(1, "this server has no data and does not vote")
    servers:start(3, ALL)
    assert.are_not.equal(1, servers:leader(ALL))
    assert.equal(0, servers:run(1, "get", "/both").code)
  end)
end)
