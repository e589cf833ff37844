local below = require "zklua.cli.trees.below"
local duration = require "zklua.cli.display.duration"
local moments = require "zklua.cli.shell.moment"
local paths = require "zklua.base.path"
local wildcard = require "zklua.cli.shell.wildcard"

-- The tests that a node has to pass, of the options that were given; or nil, message.
local function tests_of(args)
  local tests = {}
  local function add(wanted, test)
    if wanted then
      tests[#tests + 1] = test
    end
  end
  local matches = args.name and wildcard.matcher(args.name)
  local age = args.newer and duration.read(args.newer)
  local since = age and { ms = (os.time() - age) * 1000 }
  if args.newer and not since then
    local problem
    since, problem = moments.read(args.newer)
    if not since then
      return nil, problem
    end
  end
  add(args.name, function(node) return matches(paths.name(node.path)) end)
  add(args.data, function(node) return node.data:find(args.data, 1, true) end)
  add(args.ephemeral, function(node) return node.ephemeral_owner end)
  add(args.owner, function(node) return node.ephemeral_owner == args.owner end)
  add(args.empty, function(node)
    return node.children_count == 0 and node.data_length == 0
  end)
  add(args.newer, function(node)
    return since.zxid and node.stat.mzxid > since.zxid or since.ms and node.mtime >= since.ms
  end)
  add(args.larger, function(node) return node.data_length > args.larger end)
  add(args.children, function(node) return node.children_count > args.children end)
  return tests
end

return {
  summary = "search a subtree for nodes by name, data or metadata",
  arguments = { { "PATH*", "where to search (default: the current node)" } },
  options = {
    { "-n --name GLOB", "the name matches GLOB, with * ? [...]; a backslash escapes them" },
    { "-d --data TEXT", "the data contains TEXT" },
    { "-e --ephemeral", "the node is ephemeral" },
    { "-o --owner ID", "the node is ephemeral and owned by the session ID (0x...)" },
    { "-0 --empty", "the node has no data and no children" },
    { "-N --newer TIME", "modified within TIME (10m, 2h, 3d), or since a date, time or zxid" },
    { "-l --larger N", "the data is larger than N bytes" },
    { "-c --children N", "the node has more than N children" },
  },
  details = [[
find /app --name 'lock-*' --ephemeral
find / --newer 10m       nodes modified in the last ten minutes
find / --children 5000   parents with too many children

A node is listed only if it matches all of the options. `find /` omits the system subtree
/zookeeper.]],

  -- find(1) has one hyphen in front of long names, and who is used to that goes on.
  words = function(words, verb)
    local long = {}
    for _, option in ipairs(verb.options) do
      long[option[1]:match("%-%-(%a+)")] = true
    end
    for i, word in ipairs(words) do
      if long[word:match("^%-(%a%a+)$")] then
        words[i] = "-" .. word
      end
    end
    return words
  end,

  run = function(sh, args)
    local tests, problem = tests_of(args)
    if not tests then
      return nil, problem, "USAGE"
    end
    return below.each(sh, args.path, { data = args.data ~= nil }, function(node)
      for _, test in ipairs(tests) do
        if not test(node) then
          return
        end
      end
      sh:emit({ path = node.path, stat = node.stat })
    end)
  end,

  text = function(record)
    return record.path
  end,
}
