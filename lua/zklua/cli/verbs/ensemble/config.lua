local member_lists = require "zklua.cli.admin.member_list"
local stats = require "zklua.cli.display.stats"
local watching = require "zklua.cli.shell.watching"
local zkcli = require "zklua.cli.shell.zkcli"

return {
  summary = "print the ensemble's member list (dynamic configuration)",
  options = {
    { "-c --connect", "print only the client connect string, in the format of -s" },
    { "-w --watch", "then wait until the configuration changes" },
    { "-s --stat", "also print the stat of /zookeeper/config" },
  },
  details = [[
A standalone server has no member list, so the output is an empty line, and --connect fails.

With --json, `config` is the configuration text and `connect` is the connect string.]],

  run = function(sh, args)
    local client, message, code = sh:client()
    if not client then
      return nil, message, code
    end
    local path = "/zookeeper/config"
    local watch = watching.new(sh, args.watch, "data")
    local text, stat
    text, stat, code = watch:read(client, path, function(options)
      return client:config(options)
    end)
    if not text then
      return nil, stat, code
    end
    local places = member_lists.connect_string(text)
    if args.connect and places == "" and not (sh.compat or sh.json) then
      return nil, text == "" and "no connect string: a standalone server has no member list"
        or "no connect string: the member list has no client ports, because zoo.cfg uses clientPort", "EMPTY"
    end
    sh:emit({ path = path, config = text, connect = places, stat = stat })
    return watch:finish(true)
  end,

  text = function(record, args, sh)
    local text = args.connect and record.connect or record.config
    return args.stat and text .. "\n" .. stats.lines(record.stat, sh.screen) or text
  end,

  -- zkCli shows each port where the server listens, be it 0.0.0.0.
  compat = function(record, args)
    local text = record.config
    if args.connect then
      local servers, version = member_lists.parse(text)
      for i, server in ipairs(servers) do
        servers[i] = server.bound or ""
      end
      text = version .. " " .. table.concat(servers, ",")
    end
    return zkcli.with_stat(text, args.stat and record.stat)
  end,
}
