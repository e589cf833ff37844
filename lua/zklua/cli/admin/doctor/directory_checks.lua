--- What can be wrong with a data directory. Subjects are those of files.lua; report.lua says what a check is.
local certificate_check = require "zklua.cli.admin.doctor.certificate_check"
local durations = require "zklua.cli.display.duration"
local files = require "zklua.cli.admin.doctor.files"
local limits = require "zklua.cli.admin.doctor.limits"
local reports = require "zklua.cli.admin.reports"
local shell_word = require "zklua.cli.display.shell_word"
local maxbuffer = require "zklua.cli.admin.doctor.maxbuffer"
local tls_expiry_check = require "zklua.cli.admin.doctor.tls_expiry_check"
local when = require "zklua.cli.display.when"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"

local DAY = 86400
local NETWORK = {
  nfs = true, nfs4 = true, cifs = true, smb3 = true, ceph = true, ["fuse.glusterfs"] = true, ["fuse.sshfs"] = true,
  ["9p"] = true, afs = true,
}
local MEMORY = { tmpfs = true, ramfs = true }

local REMOVE = "remove the setting from zoo.cfg or the command line, and restart the server"
local FETCH = "while the other members have a quorum, stop this one, move its version-2 directories elsewhere and "
  .. "start it: it fetches the data from the leader"

local function newest(list)
  return list[#list]
end

local function newest_whole(snapshots)
  for i = #snapshots, 1, -1 do
    if not snapshots[i].wrong then
      return snapshots[i]
    end
  end
end

-- All files of both directories.
local function each_file(directory)
  local all = {}
  for _, list in ipairs({ directory.data.snapshots, directory.log.logs }) do
    for _, file in ipairs(list) do
      all[#all + 1] = file
    end
  end
  return all
end

-- Seconds until the first disk is full if its files keep growing as they have, and the time of the oldest file.
local function time_left(directory)
  local disks, first, last, bytes = directory.disks, math.huge, 0, { 0, 0 }
  local log_disk = disks[2] and disks[2].point ~= disks[1].point and 2 or 1
  for _, file in ipairs(each_file(directory)) do
    local disk = file.name:find("^log") and log_disk or 1
    first, last, bytes[disk] = math.min(first, file.mtime), math.max(last, file.mtime), bytes[disk] + file.used
  end
  local left = math.huge
  for i, disk in ipairs(last - first >= limits.GROWTH and disks or {}) do
    left = disk.free and bytes[i] > 0 and math.min(left, disk.free / bytes[i] * (last - first)) or left
  end
  return left, first
end

local function check_command(directory)
  return "`zklua server --check " .. shell_word(directory.config_name or directory.where) .. "`"
end

-- Whether the directory belongs to an ensemble member: by its zoo.cfg, or else by its files.
local function is_member(directory)
  if directory.config then
    return directory.is_member
  end
  return directory.of_ensemble
end

-- Advice for missing or corrupt data. A member does not need to recover what the leader has.
local function repair(directory, advice)
  return is_member(directory) and ("%s. If no other member has the data: %s"):format(FETCH, advice) or advice
end

-- Whether a start reads this log: it skips those before the last one that begins at or before its snapshot.
local function is_replayed(directory, index)
  local whole, following = newest_whole(directory.data.snapshots), directory.log.logs[index + 1]
  return not (whole and following and following.zxid <= whole.zxid)
end

-- Reports transaction logs without any snapshot.
local function explain_no_snapshot(directory, tell)
  local find = "find the snapshots (dataDir in zoo.cfg); run " .. check_command(directory) .. " for details"
  local upgrade = "set snapshot.trust.empty=true until the server has written a snapshot"
  if files.awaits_first_snapshot(directory) then
    tell("note", "has no snapshot yet, which is normal for ZooKeeper 3.4; 3.5 and later will not start without one",
      "when you upgrade, " .. upgrade)
  elseif zoo_cfg.switch(directory.config, "snapshot.trust.empty") then
    if files.has_first_log(directory) then
      tell("note", "has no snapshot yet: with snapshot.trust.empty=true, the server starts from the transaction logs",
        "keep that setting until the server has written a snapshot")
    else
      tell("now", ("has no snapshot, and its transaction logs, from %s on, are not the complete history"):format(
        directory.log.logs[1].name), repair(directory, find))
    end
  elseif files.has_first_log(directory) and directory.version == nil and not directory.runs_zklua then
    tell("soon", "has transaction logs but no snapshot: that is normal for ZooKeeper 3.4, but 3.5 and later will not "
      .. "start", ("if 3.4 wrote the data, then when you upgrade, %s; otherwise %s"):format(upgrade, find))
  else
    tell("now", "has transaction logs but no snapshot: Apache ZooKeeper 3.5 and later will not start",
      repair(directory, find))
  end
end

return {
  certificate_check,
  tls_expiry_check,
  {
    name = "space", fine = "the disk has enough free space",
    look = function(directory, tell)
      local last = newest(directory.data.snapshots)
      for i, disk in ipairs(directory.disks) do
        local snapshot = i == 1 and last and last.size or 0 -- dataLogDir gets none
        if disk.free and disk.free < snapshot + limits.ROOM then
          local is_full = disk.free < snapshot + limits.ROOM / 10
          tell(is_full and "now" or "soon", ("only %s free on %s%s"):format(when.size(disk.free), disk.point,
            is_full and ": the server stops when it cannot write" or ""), #directory.data.snapshots > 3
            and "delete old snapshots and transaction logs, with autopurge or Apache ZooKeeper's zkCleanup.sh -n 3"
            or "free up disk space, or move the data directory")
        end
      end
    end,
  },
  {
    name = "purge", fine = "old snapshots and transaction logs are purged",
    look = function(directory, tell)
      local number, config = #directory.data.snapshots, directory.config
      local interval = config and (config["autopurge.purgeInterval"] or "0")
      local is_off = interval and (tonumber(interval:match("^[+-]?%d+")) or 1) <= 0 -- a unit may follow
      local left, since = time_left(directory)
      if config == false or config and not is_off or not config and (number <= limits.SNAPSHOTS
        or left >= limits.FULL_NOW and directory.now - since < limits.KEPT) then
        return
      end
      tell(left < limits.FULL_NOW and "now" or left < limits.FULL_SOON and "soon" or "note",
        ("old snapshots and transaction logs %s purged (%s)%s"):format(config and "are not" or "may not be", number > 3
          and ("%s snapshots since %s"):format(
          when.count(number), os.date("%Y-%m-%d", math.floor(since))) or "autopurge is off",
          left < 365 * DAY and "; at this rate, the disk will be full in " .. durations.write(left) or ""),
        "set autopurge.purgeInterval=1 in zoo.cfg and restart the server"
          .. (number > 3 and ", or run Apache ZooKeeper's zkCleanup.sh -n 3" or ""))
    end,
  },
  {
    name = "snapshots", fine = "the latest snapshot is intact",
    look = function(directory, tell)
      local snapshots, logs = directory.data.snapshots, directory.log.logs
      local last, whole = newest(snapshots), newest_whole(snapshots)
      local starts_anyway = zoo_cfg.switch(directory.config, "snapshot.trust.empty")
        or reports.is_before_3_5(directory.version or nil)
      if not last and logs[1] then
        explain_no_snapshot(directory, tell)
      elseif last and not whole and logs[1] and logs[1].zxid == 1 then
        tell("now", ("%s %s, and there is no intact snapshot: zklua server can recover from the transaction logs, "
          .. "but Apache ZooKeeper %s not start"):format(last.name, last.wrong, starts_anyway and "may" or "will"),
          repair(directory, "stop the server and run " .. check_command(directory)))
      elseif last and not whole then
        tell("now", ("%s %s, and there is no intact snapshot: the next start will fail%s"):format(last.name, last.wrong,
          starts_anyway and ", or lose data" or ""), repair(directory,
          "if the server is running, first export its nodes with zklua dump / FILE; then stop it and run "
            .. check_command(directory)))
      elseif last and last.wrong then
        tell("soon", ("%s %s; the server will start from %s and the later transaction logs"):format(last.name,
          last.wrong, whole.name),
          "check whether the disk was full; delete the corrupt snapshot and run " .. check_command(directory))
      end
    end,
  },
  {
    name = "logs", fine = "every transaction log has a valid header",
    look = function(directory, tell)
      for i, log in ipairs(directory.log.logs) do
        if log.wrong and not is_replayed(directory, i) then
          tell("soon", ("%s %s; it is older than the latest snapshot"):format(log.name, log.wrong),
            "run " .. check_command(directory) .. ", then move the file elsewhere")
        elseif log.wrong then
          tell("now", ("%s %s: Apache ZooKeeper%s will not start with this file"):format(log.name, log.wrong,
            log == newest(directory.log.logs) and log.size == 0 and " before 3.9.3" or ""),
            "run " .. check_command(directory) .. " to see whether data is lost, then move the file elsewhere")
        end
      end
    end,
  },
  {
    name = "gap", fine = "there is no gap between the snapshot and the transaction logs",
    look = function(directory, tell)
      local whole, first = newest_whole(directory.data.snapshots), directory.log.logs[1]
      local epoch = 2 ^ 32
      if whole and first and first.zxid > whole.zxid + 1
        and math.floor(first.zxid / epoch) == math.floor(whole.zxid / epoch) then
        tell("now", ("the transactions between %s and %s are missing"):format(whole.name, first.name),
          repair(directory, "find the missing transaction logs before the next start; run " .. check_command(directory)
            .. " for details"))
      end
    end,
  },
  {
    name = "swapped", fine = "snapshots and transaction logs are in the right directories",
    look = function(directory, tell)
      if directory.aliased then
        tell("now", "dataLogDir is an alias of dataDir: the server will not start",
          "remove dataLogDir from zoo.cfg")
      elseif directory.data ~= directory.log and (directory.data.logs[1] or directory.log.snapshots[1]) then
        local both = directory.data.logs[1] and directory.log.snapshots[1]
        tell("now", both and "dataDir and dataLogDir are swapped: the server will not start"
          or directory.data.logs[1]
          and "dataDir contains transaction logs although dataLogDir is set: the server will not start"
          or "dataLogDir contains snapshots: the server will not start",
          both and "swap them in zoo.cfg" or "move the log.* files to dataLogDir and the snapshot.* files to dataDir")
      end
    end,
  },
  {
    name = "epoch", fine = "currentEpoch is not older than the data",
    look = function(directory, tell)
      for _, file in ipairs({ newest(directory.data.snapshots) or false, newest(directory.log.logs) or false }) do
        local epoch = file and not file.wrong and math.floor(file.zxid / 2 ^ 32)
        if epoch and directory.epoch and directory.epoch < epoch and not (file.fresh and directory.running) then
          local is_standalone = directory.config and not directory.is_member -- such a server does not read the file
          tell(is_standalone and "note" or "now",
            ("currentEpoch is %.0f, but %s is from epoch %.0f: Apache ZooKeeper will not start%s"):format(
              directory.epoch, file.name, epoch, is_standalone and " as an ensemble member" or ""),
            "restore currentEpoch and acceptedEpoch together with the data; or, while the other members have a "
            .. "quorum, empty version-2 to resynchronize from the leader")
          return
        end
      end
    end,
  },
  {
    name = "start", fine = "zklua server can load the data", needs = { "start" },
    look = function(directory, tell)
      if directory.start.problem then
        tell("now", "zklua server cannot start from this directory: " .. directory.start.problem,
          "back up the directory before you change anything; run " .. check_command(directory) .. " for details")
      end
    end,
  },
  {
    name = "owner", fine = "all files belong to the owner of the directory",
    look = function(directory, tell)
      local foreign
      local number = 0
      for _, file in ipairs(each_file(directory)) do
        if file.uid ~= directory.uid and directory.uid ~= 0 then
          foreign, number = file, number + 1
        end
      end
      if foreign then
        tell("soon", ("%d files do not belong to the owner of the directory (%s has uid %d)"):format(number,
          foreign.name, foreign.uid), ("if the server runs as uid %d, run chown -R %d %s"):format(directory.uid,
            directory.uid, shell_word(directory.where)))
      end
    end,
  },
  {
    name = "disk", fine = "the data is on a local disk",
    look = function(directory, tell)
      for _, disk in ipairs(directory.disks) do
        if MEMORY[disk.kind] then
          tell("soon", ("is on an in-memory file system (%s at %s): its files are lost on reboot"):format(disk.kind,
            disk.point), "move the directory to a disk")
        elseif NETWORK[disk.kind] then
          tell("soon", ("is on a network file system (%s at %s): every %s waits for the network"):format(disk.kind,
            disk.point, disk == directory.disks[#directory.disks] and "write" or "snapshot"),
            "move the directory to a local disk")
        elseif directory.where:find("^/tmp/") and disk == directory.disks[1] then
          tell("note", "is in /tmp, which many systems clear on reboot",
            "keep persistent data in /var/lib/zookeeper")
        end
      end
    end,
  },
  {
    name = "settings", fine = "no setting is risky", needs = { "config" },
    look = function(directory, tell)
      local config = directory.config
      local subject = directory.running and "the server runs with" or "zoo.cfg sets"
      if config.forceSync == "no" and directory.runs_zklua then
        tell("note", "forceSync=no is set, which zklua server ignores", "remove the setting")
      elseif config.forceSync == "no" then
        tell("soon", subject .. " forceSync=no: acknowledged writes can be lost in a power failure"
          .. (config.runs_java and "" or " (zklua server ignores this setting)"), REMOVE)
      end
      -- Until the first snapshot, the server needs this setting to start.
      if zoo_cfg.switch(config, "snapshot.trust.empty") and (directory.data.snapshots[1] or not directory.log.logs[1])
      then
        tell("soon", subject .. " snapshot.trust.empty=true: if its snapshots are missing, the server starts without "
          .. "their data", REMOVE)
      end
      if config.skipACL == "yes" then
        tell("soon", subject .. " skipACL=yes: ACLs are not enforced, so any client that may connect can read and "
          .. "write any node", REMOVE)
      end
      maxbuffer.explain(directory, directory.config, tell)
    end,
  },
  {
    name = "myid", fine = "the myid file is valid",
    look = function(directory, tell)
      if is_member(directory) and not (directory.myid or ""):find("^%s*%d+%s*$") then
        tell("soon", "the myid file is missing or invalid: the server will not start as an ensemble member"
          .. (directory.myid_problem and "; " .. directory.myid_problem or ""),
          "write the N of this server's server.N entry to " .. directory.where .. "/myid")
        return
      end
      if directory.config and directory.config.dynamic_problem then
        tell("soon", "cannot read the dynamicConfigFile of zoo.cfg: " .. directory.config.dynamic_problem,
          "restore that file from the output of `zklua config`, without the version line; the server needs it to start")
      end
      local id, is_missing = tonumber((directory.myid or ""):match("%d+")), false
      for key in pairs(id and directory.is_member and directory.config or {}) do
        local line = tonumber(key:match("^server%.%+?(%d+)$"))
        if line == id then
          return
        end
        is_missing = is_missing or line ~= nil
      end
      if is_missing then
        tell("soon", ("myid is %.0f, but zoo.cfg has no server.%.0f entry: the server will not start"):format(id, id),
          "unless this server was removed from the ensemble, write the N of its server.N entry to " .. directory.where
          .. "/myid")
      end
    end,
  },
}
