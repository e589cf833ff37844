local browser = require "zklua.cli.page.browser"
local core = require "zklua.core"
local directories = require "zklua.cli.admin.directory"
local doors = require "zklua.cli.page.door"
local pages = require "zklua.cli.page.page"

local SECRET = 16 -- bytes
local PORT_MAX = 65535

local HINT = "From another host, run ssh -L %d:127.0.0.1:%d %s and open the same URL there."

-- Others may have had a port that was chosen, and a service worker of theirs may still be in the browser: it would get
-- all that is asked of that port by the same name. Browsers know each name below `localhost` as this machine.
local function new_name()
  return core.random_hex(4) .. ".localhost"
end

return {
  summary = "open the web UI: locks, servers, sessions, nodes and their history",
  options = {
    { "-s --servers --server SERVERS", "the servers to connect to; the same as -s before the command" },
    { "-w --write", "allow changing nodes (default: read-only)" },
    { "-p --port N", "the port to listen on, on the loopback address (default: any free port)" },
    { "-n --no-browser", "print the URL without opening a browser" },
    { "-D --data DIR", "the server's data directory, for history (default: the one that it reports, if readable)" },
  },
  common = { { "--dry-run", overridden_by = { "--write" }, selects = true } },
  details = [[
page                   serve the web UI for the default servers until Ctrl-C
page -s prod --write   use other servers, and allow changes

The URL contains a random secret that is new on every start, and access requires it. The web UI
listens on 127.0.0.1, so other hosts cannot reach it. For remote access, run
`ssh -t -L 8090:127.0.0.1:8090 HOST zklua page --port 8090` and open the printed URL locally. If no
server is reachable, the web UI still starts and reports that.

With --port, the URL also has a new host name on every start, such as 1f0c9a2b.localhost, so that
nothing that another program left in your browser for that port can read the web UI's traffic.]],

  run = function(sh, args)
    local has_http, http = pcall(require, "zklua.http")
    if not has_http then
      return nil, "page: the web UI is available only in the zklua executable", "USAGE"
    elseif args.port and (args.port < 0 or args.port > PORT_MAX) then
      return nil, ("page: invalid --port %.0f: expected 1 to %d, or 0 for any free port"):format(args.port, PORT_MAX),
        "USAGE"
    elseif args.write and sh.readonly then
      return nil, "page: --write cannot be used with --readonly", "USAGE"
    end
    if args.data then
      local directory, message, code = directories.find(sh, args.data)
      if not directory then
        return nil, message, code
      end
    end
    local servers = args.servers and sh.settings and sh.settings:address(args.servers) or args.servers
    local page, message, code = pages.new(sh, { servers = servers, write = args.write, data = args.data })
    if not page then
      return nil, message, code
    end
    page.packages = http.packages()
    local secret = core.random_hex(SECRET)
    local door
    door, message, code = doors.open(page, http, { secret = secret, port = args.port })
    if not door then
      page:close()
      return nil, message .. (args.port and "; omit --port to use any free port" or ""), code
    end
    local address = ("http://%s:%d/%s/"):format(args.port and new_name() or "127.0.0.1", door.port, secret)
    sh:emit({ address = address })
    if os.getenv("SSH_CONNECTION") then
      sh:note(HINT:format(door.port, door.port, core.hostname()))
    end
    local forget = not args.no_browser and browser.open(sh.runtime, address, door.came)
    local _, why, reason = sh.runtime:event():wait() -- by Ctrl-C
    if forget then
      forget()
    end
    door:close()
    page:close()
    return nil, why, reason
  end,

  text = function(record)
    return record.address
  end,
}
