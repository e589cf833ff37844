local below = require "zklua.cli.trees.below"
local paths = require "zklua.base.path"

return {
  summary = "show nodes and their descendants as a tree",
  arguments = { { "PATH*", "the roots (default: the current node)" } },
  options = {
    { "-L --depth N", "descend at most N levels" },
  },
  details = [[
tree -L 2 /        the first two levels
tree --json /app   {"depth":...,"path":...,"stat":...} for each node

Nodes that you have no permission to read are reported, and the rest are shown. Ephemeral nodes are
highlighted in colour. `tree /` omits the system subtree /zookeeper.]],

  run = function(sh, args)
    return below.each(sh, args.path, { depth = args.depth, unread = true }, function(node)
      sh:emit({ path = node.path, depth = node.depth, stat = not node.code and node.stat or nil,
        unreadable = node.code and true })
    end)
  end,

  text = function(record, _, sh)
    local name = record.depth == 0 and record.path or paths.name(record.path)
    return ("  "):rep(record.depth)
      .. sh.screen:paint(record.stat and record.stat.ephemeral_owner and "ephemeral" or "path", name)
      .. (record.unreadable and " (no permission)" or "")
  end,
}
