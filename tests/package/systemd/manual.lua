--- The units, overrides and commands of the manual, as its reader would copy them.
local files = require("support.file")
local program = require("support.program")

local manual = {}

-- Returns the first code block in `language` between `lead_in` and the next heading.
local function block(page, lead_in, language)
  local start = assert(page:find(lead_in, 1, true), "the manual does not contain: " .. lead_in)
  return page:sub(start, (page:find("\n##", start))):match("\n```" .. language .. "[^\n]*\n(.-)```")
end

--- Returns the texts that release 1.0 has too, by file name.
---@param commit string|nil  default: the working tree
function manual.setups(commit)
  local function read(path)
    return commit and program.run({ "git", "show", commit .. ":" .. path }).stdout or files.read(path)
  end
  local server = read("docs/operating/server.md")
  local enable = assert(block(server, "## systemd", "sh"))
  local log_settings = {}
  for name in (server:match("## systemd.-`dataLogDir`([^#]-)```ini") or ""):gmatch("`(%u%a+)`") do
    log_settings[#log_settings + 1] = name
  end
  return {
    log_settings = table.concat(log_settings, "|"), -- the settings that must list a dataLogDir
    ["enable.sh"] = enable,
    ["password.conf"] = assert(block(server, "**To serve other hosts", "ini")),
    ["tls.conf"] = assert(block(server, "**To add TLS", "ini")),
    ["zoo_cfg.conf"] = assert(block(server, "**To use a `zoo.cfg`", "ini")),
    ["take_over.conf"] = assert(block(server, "**To take over Debian's", "ini")),
    ["take_over.sh"] = block(server, "**To take over Debian's", "sh") or enable, -- 1.0 has no further commands
    ["outbox.service"] = assert(block(read("docs/developing/queues.md"), "## A worker as a", "ini")),
    ["lock.sh"] = assert(read("docs/developing/cron-jobs.md"):match("`(zklua lock %-n .-)`")),
  }
end

--- Returns the working tree's commands for a machine that is already set up, by file name.
function manual.upgrade_steps()
  local upgrading = files.read("docs/operating/upgrading.md")
  local texts = {
    ["rescue.txt"] = assert(upgrading:match("### Move data out(.-)\n##")),
    ["switch.sh"] = assert(block(files.read("docs/operating/server.md"), "### Switch to or from", "sh")),
    ["restore.sh"] = assert(files.read("docs/operating/backup.md"):match("```sh restore\n(.-)```")),
  }
  local checks = upgrading:match("## Copied systemd overrides\n(.-)\n##"):gmatch("Check:%s+`(.-)`")
  for _, name in ipairs({ "tmp", "password", "disk", "state" }) do
    texts["check_" .. name .. ".sh"] = assert(checks(), "upgrading.md has no check for: " .. name)
  end
  return texts
end

return manual
