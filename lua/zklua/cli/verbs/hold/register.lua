local check_options = require "zklua.cli.verbs.hold.check_options"
local dialect = require "zklua.cli.verbs.hold.dialect"
local hold = require "zklua.cli.verbs.hold.run"
local lifecycle = require "zklua.cli.verbs.hold.register.lifecycle"
local settings = require "zklua.cli.verbs.hold.register.settings"

---@type table
return {
  summary = "register a backend for service discovery, with a health check and graceful shutdown",
  writes = true,
  arguments = {
    { "SERVICE", "the name of the service" },
    { "HOST:PORT", "the address that clients connect to, such as 10.0.0.7:8080 or [fd00::7]:8080" },
  },
  command = "COMMAND?",
  options = {
    { "--path BASE", "the base path of all services (default: /services; /dubbo for Dubbo)" },
    dialect.option("register"),
    { "--scheme NAME", "Dubbo only: the protocol, such as tri (default: dubbo)", requires = "--dialect dubbo" },
    { "--weight N", "the share in weighted balancing; 0 means none (default: 1; 100 for Dubbo and in APISIX)",
      range = { least = 0, most = 1000000 } },
    { "--meta KEY=VALUE", "metadata, such as zone=a; can be repeated", repeatable = true },
    { "--check COMMAND", "a health check, run by /bin/sh; it passes if it exits with status 0" },
    check_options.INTERVAL, check_options.TIMEOUT,
    { "--fall N", "deregister after N failed checks in a row (default: 1)", requires = "--check",
      range = { least = 1 } },
    { "--rise N", "register after N passed checks in a row, also the first time (default: 1)",
      requires = "--check", range = { least = 1 } },
    { "--drain TIME", "how long to wait after deregistering on SIGTERM (default: 5s; 0 without COMMAND)" },
  },
  details = [[
register mail 10.0.0.7:25 --weight 2 --meta zone=a -- ./mail-server
register web 10.0.0.7:80 --check 'test -e /run/web/ready' --fall 3 --rise 2

The instance is registered while COMMAND runs, or without COMMAND until zklua is stopped. With
--check, it starts unregistered, is registered after --rise passed checks in a row, and is
deregistered after --fall failed checks in a row. A check's process group is killed when the check
exits or times out, or when zklua is killed.

Graceful shutdown: on SIGTERM or SIGINT, zklua deregisters the instance, waits for the drain period,
and then passes the signal to COMMAND. Under systemd, set KillMode=mixed. zklua exits with COMMAND's
status.

Other signals: a second signal is passed on at once, as are SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2.
Ctrl-C in a terminal reaches COMMAND directly, without a drain period. If zklua is killed, COMMAND
is killed too.

Outages: COMMAND starts and keeps running while ZooKeeper is unreachable, and the instance is
registered when ZooKeeper is back.

If ZooKeeper rejects the first registration, as with NOAUTH, COMMAND gets SIGTERM and zklua exits
with an error.

Duplicate instances: an ephemeral node that an earlier run has left for the same instance is
replaced. If that run is still alive, it registers again when the new node is deleted. With Dubbo it
does so at once, under another name, and the address gets a double share until one run is stopped.

The node is BASE/SERVICE/HOST:PORT. The weight and metadata are strings in `payload.metadata`; in
the curator dialect there is no payload without them. With Dubbo, the node is
BASE/SERVICE/providers/URL, and they are parameters of the URL.

With --weight or --meta, use --dialect spring for Spring Cloud consumers. It adds the payload class
that they require, and that other Curator consumers cannot load. It also writes the uriSpec that
Spring's getUri() needs. Spring reads the weight 0 as 1, so --weight 0 also sets the metadata
instance_status=OUT_OF_SERVICE, unless --meta sets that key.]],
  status = hold.status,

  run = dialect.checked("register", function(sh, args)
    local wanted, problem = settings.read(args)
    if not wanted then
      return nil, "register: " .. problem, "USAGE"
    end
    return (args.command and lifecycle.with_command or lifecycle.alone)(sh, args, wanted)
  end),
}
