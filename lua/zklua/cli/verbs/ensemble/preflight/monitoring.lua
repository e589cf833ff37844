--- Warns of monitoring that needs a JVM. Only fixed names are printed: the options of an agent can hold passwords.
local small_file = require "zklua.cli.admin.small_file"
local sorted_keys = require "zklua.base.sorted_keys"

local M = {}

local AGENTS = { ["-javaagent"] = true, ["-agentlib"] = true, ["-agentpath"] = true }
local JMX_FLAGS = "-Dcom.sun.management.*"
local ADVICE = "if you depend on it, first move your dashboards and alerts to the zk_* metrics of mntr, or to those of "
  .. "/metrics (metricsProvider.className)"

--- Adds what turns on JMX or an agent to the two sets.
---@param installation zklua.preflight.Installation
---@param jmx table<string, boolean>
---@param agents table<string, boolean>
local function collect(installation, jmx, agents)
  for _, name in ipairs(installation.jmx_variables) do
    jmx[name] = true
  end
  for name in pairs(installation.properties) do
    if name:find("^com%.sun%.management%.") then
      jmx[JMX_FLAGS] = true
    end
  end
  for _, option in ipairs(installation.options) do
    agents[option.name] = AGENTS[option.name]
  end
end

--- The same for the files and variables that Apache's and Kafka's scripts read, and zklua only searches as text.
---@param installation zklua.preflight.Installation
---@param jmx table<string, boolean>
---@param agents table<string, boolean>
local function collect_unread(installation, jmx, agents)
  local bin, conf = installation.bin_directory or "", installation.name:match("^(.*)/") or "."
  local texts = { os.getenv("JAVA_OPTS") or "", os.getenv("KAFKA_OPTS") or "" }
  for _, name in ipairs({ bin .. "/zkEnv.sh", bin .. "/../libexec/zkEnv.sh", conf .. "/environment" }) do
    texts[#texts + 1] = small_file(name)
  end
  for line in table.concat(texts, "\n"):gmatch("[^\n]+") do
    local code = line:find("^%s*#") and "" or line
    if code:find("%f[%w]JMXPORT=[\"']?[%w$]") then
      jmx.JMXPORT = true
    end
    if code:find("-Dcom.sun.management.", 1, true) then
      jmx[JMX_FLAGS] = true
    end
    for option in pairs(AGENTS) do
      if code:find(option .. ":", 1, true) then
        agents[option] = true
      end
    end
  end
end

---@param report zklua.preflight.Report
---@param installation zklua.preflight.Installation
---@param running zklua.preflight.Installation|nil  the same with the flags of the running JVM
function M.check(report, installation, running)
  local jmx, agents = {}, {}
  collect(installation, jmx, agents)
  collect_unread(installation, jmx, agents)
  if running then
    collect(running, jmx, agents)
  end
  if next(jmx) then
    report:add("warning", "jmx", ("monitoring by JMX (%s) ends at the switch, because zklua has no JVM")
      :format(table.concat(sorted_keys(jmx), ", ")), ADVICE)
  end
  if next(agents) then
    report:add("warning", "java-agent", ("monitoring by a Java agent (%s) ends at the switch, because zklua has no JVM")
      :format(table.concat(sorted_keys(agents), ", ")), ADVICE)
  end
  if installation.config and installation.config.exports_jvm then
    report:add("warning", "jvm-metrics", "/metrics will have no jvm_* metrics, because zklua has no JVM",
      "if dashboards or alerts use them, change those to the process_* metrics")
  end
end

return M
