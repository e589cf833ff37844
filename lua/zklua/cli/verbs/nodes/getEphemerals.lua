local denials = require "zklua.cli.trees.denied"
local several = require "zklua.client.several"
local walks = require "zklua.cli.trees.walk"
local zkcli = require "zklua.cli.shell.zkcli"

-- Searches the subtree, for servers that cannot list the ephemeral nodes of a session.
local function search(client, path)
  local found, denied, session = {}, denials.new(), client:session().id
  local ok, message, code = walks.new(client, path, { closed = denied.add }):visit(math.huge, function(node)
    found[#found + 1] = node.stat.ephemeral_owner == session and node.path or nil
  end)
  if code == "NONODE" then
    return {}
  elseif ok and denied.first then
    return nil, denied:message(), "NOAUTH"
  end
  return ok and found, message, code
end

return {
  summary = "list the ephemeral nodes of this session",
  arguments = { { "PATH?", "list only those whose path starts with this prefix (default: /)" } },
  details = [[
Use this command in the console. Run from a shell, each command opens a new session, which has no
ephemeral nodes yet. To find the session that owns an ephemeral node, use `stat`.

As in Apache ZooKeeper, PATH is a prefix: `/jobs/1` also matches `/jobs/10`. `c:ephemerals` lists
only the subtree. Before ZooKeeper 3.6, this command reads and lists only the subtree too.]],

  run = function(sh, args)
    return sh:each({ args.path or "/" }, function(client, path)
      local found, message, code = several.ephemerals(client, path, nil, true)
      if code == "UNIMPLEMENTED" then
        found, message, code = search(client, path)
      end
      return found and { path = path, ephemerals = found }, message, code
    end)
  end,

  text = function(record)
    return record.ephemerals[1] and table.concat(record.ephemerals, "\n")
  end,

  compat = function(record)
    return zkcli.list(record.ephemerals)
  end,
}
