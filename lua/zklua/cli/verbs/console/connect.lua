return {
  summary = "connect to other servers",
  arguments = { { "SERVERS?", "host:port,host:port/chroot, or a name from rc.lua (default: the current servers)" } },

  complete = function(sh)
    return sh.console and sh.console:server_names() or {}
  end,

  run = function(sh, args)
    if not sh.console then
      return nil, "connect works only in the console; from a shell, use zklua -s SERVERS COMMAND", "USAGE"
    elseif sh:only_says("close the session and connect to " .. (args.servers or "the same servers")) then
      return true
    end
    return sh.console:connect(args.servers)
  end,
}
