-- Services that a Java program with Curator offers, and ours, on the same nodes.
local company = require("support.company")
local program = require("support.program")

local JARS = require("support.java").class_path(
  "slf4j-simple slf4j-api guava netty-all snappy-java metrics-core curator-client "
  .. "curator-framework curator-recipes jackson-core jackson-databind jackson-annotations")

describe("together with Curator #once", function()
  local us, zk = company.for_each(before_each, after_each, "/said")

  it("finds its instances, is found, and sees them go with their program", function()
    local services = us:client():discovery("/services")
    assert(services:register("mail", { id = "a", address = "10.0.0.7", port = 25,
      payload = { ["@class"] = "java.util.HashMap", zone = "a" } }))
    assert(services:register("mail", { id = "b", address = "10.0.0.8", payload = "text" }))
    assert(services:register("mail", { id = "c", address = "10.0.0.8", payload = { zone = "c" } }))
    local backend = program.start({ program.zklua(), "-s", us:connect_string(), "register", "mail", "host:25",
      "--weight", "8", "--meta", "zone=d" })
    finally(function()
      backend:kill("sigterm")
      backend:finish()
    end)
    us:has_children("/services/mail", 4)
    local peer = zk.spawn(zk.run, { "java", "-Xmx96m", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
      "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", JARS,
      "tests/interop/tours/CuratorServices.java", us:connect_string(), "/services/mail" }, { timeout = 60 })

    local changes = services:changes("mail")
    local all
    repeat
      all = assert(changes:next(50))
    until all[5]
    local java = all[5]
    assert.same({ "the-java", "10.0.0.9", 25, "b" }, { java.id, java.address, java.port, java.payload.zone })
    assert(us.observer:ensure("/said/go"))
    local _, result = assert(peer:wait(30))
    assert.equal(0, result.code)
    assert.equal("mail a 10.0.0.7 25 DYNAMIC true {zone=a}\nmail b 10.0.0.8 null DYNAMIC true text\n"
      .. "mail c 10.0.0.8 null DYNAMIC true {zone=c}\n"
      .. "mail host:25 host 25 DYNAMIC true {metadata={weight=8, zone=d}}\ndone\n", result.stdout)
    repeat
      all = assert(changes:next(25))
    until #all == 4
  end)
end)
