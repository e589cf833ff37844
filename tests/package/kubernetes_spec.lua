-- The pods of docs/container/kubernetes.yml in network namespaces, with the manifest's command, environment, user,
-- mounts and probes. No Kubernetes takes part: the test publishes the names and sends the probes.
local capabilities = require("support.capabilities")
local containers = require("support.containers")
local files = require("support.file")

describe("the StatefulSet #once", function()
  local it = capabilities.guard("mount_namespace", "network_namespace", "chroot", "change_user", "chown")
  local manifest = files.read("docs/container/kubernetes.yml"):gsub("\n *#[^\n]*", "")
  local set = manifest:match("\nkind: StatefulSet\n.*")
  local host

  lazy_setup(function()
    host = containers.host()
  end)

  lazy_teardown(function()
    host:close()
  end)

  local function field(name)
    return (assert(set:match("\n +" .. name .. ": ([^\n]+)"), name))
  end

  local function pod_name(ordinal)
    return field("name") .. "-" .. ordinal
  end

  local function environment(ordinal)
    local env = {}
    for entry in (set:match("\n +env:(\n.-)\n +ports:") .. "\0"):gsub("\n +%- name: ", "\0\1"):gmatch("\1(%Z+)") do
      local name, rest = entry:match("^(%S+)%s+(.*)$")
      env[name] = rest:find("fieldPath: metadata.name", 1, true) and pod_name(ordinal)
        or assert(rest:match('^value: "(.*)"$') or rest:match("^value: >%-%s+(.*)$"), rest):gsub("%s+", " ")
    end
    return env
  end

  local function start_pod(ordinal, volume_ordinal)
    local data = host:volume("data-" .. (volume_ordinal or ordinal), "0:" .. field("fsGroup"))
    host:sh('chmod -R g+rwX "$1" && chmod g+s "$1"', data) -- what fsGroup does
    return host:create({
      entrypoint = containers.words(field("command")), command = {}, env = environment(ordinal),
      user = field("runAsUser") .. ":" .. field("runAsGroup"), read_only = field("readOnlyRootFilesystem") == "true",
      mounts = { [set:match("mountPath: ([^ ]+)")] = data },
    }):start()
  end

  local function publish(ordinal, pod)
    host:publish(pod_name(ordinal) .. "." .. field("serviceName"), pod.address)
  end

  local function passes(probe, pod)
    local path, port = set:match(probe .. "Probe:%s+httpGet: { path: (%S+), port: (%d+) }")
    return host:get(pod.address, tonumber(port), path) == 200
  end

  it("turns the AdminServer off and purging on, whatever the image's defaults are", function()
    local env = environment(0)
    assert.same({ "false", "1" }, { env.ZOO_ADMINSERVER_ENABLED, env.ZOO_AUTOPURGE_PURGEINTERVAL })
  end)

  it("has one entry for each replica, and publishes pods that are not ready", function()
    assert.equal(tonumber(field("replicas")), select(2, environment(0).ZOO_SERVERS:gsub("server%.", "")))
    assert.matches("name: " .. field("serviceName") .. "\nspec:\n  clusterIP: None\n  publishNotReadyAddresses: true",
      manifest, 1, true)
    assert.equal("Parallel", field("podManagementPolicy"))
  end)

  it("outwaits a DNS cache of 30 s between the pods of a rolling update", function()
    assert.is_true(tonumber(field("minReadySeconds")) > 30)
  end)

  it("sends clients to the headless service, and keeps the service zk", function()
    local address = field("serviceName") .. ":2181"
    assert.matches("Clients connect to " .. address, manifest, 1, true)
    assert.matches(address, files.read("docs/operating/containers.md"), 1, true)
    assert.matches("port: 2181", manifest:match("clusterIP: None.-\n%-%-%-"), 1, true)
    assert.matches("kind: Service\nmetadata:\n  name: zk\nspec:\n  selector:", manifest, 1, true)
  end)

  it("has a NetworkPolicy that opens the members' ports only to members, and the others to clients", function()
    local policy = files.read("docs/container/network-policy.yml"):gsub("\n *#[^\n]*", "")
    local members = set:match("template:%s+metadata:%s+labels: (%b{})")
    local selected, rules = policy:match("\nspec:\n  podSelector:\n    matchLabels: (%b{})\n"
      .. "  policyTypes: %[Ingress%]\n  ingress:\n(.*)")
    assert.equal(members, selected)
    local allowed = {}
    local rest = rules:gsub("    %- from:\n        %- podSelector:\n            matchLabels: (%b{})\n      ports:\n"
      .. "([^f]+ }\n)", function(labels, ports)
        for port in ports:gmatch("        %- { port: (%d+) }\n") do
          allowed[port] = (allowed[port] or "") .. (labels == members and "members " or "clients ")
        end
        return ""
      end)
    assert.equal("", rest)
    local by_name = {}
    for name, port in set:gmatch("{ name: (%w+), containerPort: (%d+) }") do
      by_name[name], allowed[port] = allowed[port] or "", nil
    end
    assert.same({ client = "members clients ", quorum = "members ", election = "members ", metrics = "clients " },
      by_name)
    assert.same({}, allowed)
    assert.matches(":2888:3888;2181$", environment(0).ZOO_SERVERS)
  end)

  it("waits for late names, and takes back pods with new addresses", function()
    local pods = {}
    for ordinal = 0, 2 do
      pods[ordinal] = start_pod(ordinal)
    end
    for ordinal = 0, 2 do
      pods[ordinal].process:says("waiting for this member's own address", "stderr")
      assert.is_true(passes("startup", pods[ordinal]) and passes("liveness", pods[ordinal]))
      assert.is_false(passes("readiness", pods[ordinal]))
    end
    for ordinal = 0, 2 do
      publish(ordinal, pods[ordinal])
    end
    local leader
    for ordinal = 0, 2 do
      pods[ordinal]:wait_until_serving()
      assert.is_true(passes("readiness", pods[ordinal]))
      assert.matches("\nserverId=" .. ordinal + 1 .. "\n", pods[ordinal]:ask("conf"), 1, true)
      leader = pods[ordinal]:ask("srvr"):find("Mode: leader", 1, true) and ordinal or leader
    end
    pods[0]:zklua("create", "/kept", "yes")

    -- A follower's node fails without closing a connection, and the leader is evicted.
    local lost, survivor = (leader + 1) % 3, (leader + 2) % 3
    pods[lost]:vanish()
    pods[leader]:stop()
    for _, ordinal in ipairs({ lost, leader }) do
      pods[ordinal] = start_pod(ordinal)
      pods[ordinal].process:says("waiting for this member's own address, %S+ address not available", "stderr")
    end
    assert.is_true(passes("liveness", pods[survivor]))
    for _, ordinal in ipairs({ lost, leader }) do -- the first one's quorum needs the survivor
      publish(ordinal, pods[ordinal])
      assert.equal("yes\n", pods[ordinal]:wait_until_serving():zklua("get", "/kept"))
    end
    host:clear()

    local result = start_pod(1, 0).process:finish()
    assert.equal(2, result.code)
    assert.matches("/data/myid is not 2, the id of this pod", result.stderr, 1, true)
  end)
end)
