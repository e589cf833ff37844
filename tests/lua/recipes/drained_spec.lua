-- Instances that Spring Cloud, Curator or Dubbo have taken out of service.
local served = require("support.served")

local SPRING = '"@class":"org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"'
local DUBBO = '"@class":"org.apache.dubbo.registry.zookeeper.ZookeeperInstance"'

local function payload(class, metadata)
  return ('"payload":{%s,"metadata":%s}'):format(class, metadata)
end

local function node(url)
  return (url:gsub("[^%w.*_-]", function(byte) return ("%%%02X"):format(byte:byte()) end))
end

local function check(c, path, dialect, enabled)
  local services = c:discovery(path, { dialect = dialect })
  assert.equal(enabled, assert(c:inspect(path .. "/shop"))[1].holders[1].enabled ~= false)
  assert.equal(enabled, assert(services:instances("shop"))[1].enabled)
  assert.equal(not enabled and "EMPTY" or nil, (select(3, services:pick("shop"))))
end

describe("an instance in Curator's layout", function()
  for _, case in ipairs({
    { true, payload(SPRING, '{"instance_status":"UP"}') },
    { true, payload(SPRING, '{"instance_status":"up"}') },
    { true, payload(SPRING, '{"instance_status":" "}') },
    { true, payload(SPRING, '{"instance_status":null}') },
    { true, payload(SPRING, '{"enabled":"false"}') },
    { true, payload(SPRING, "null") },
    { true, '"payload":"text","enabled":true' },
    { false, payload(SPRING, '{"instance_status":"OUT_OF_SERVICE"}') },
    { false, payload(SPRING, '{"instance_status":"DOWN"}') },
    { false, payload(SPRING, '{"instance_status":"starting"}') },
    { false, payload(SPRING, '{"instance_status":"UP"}') .. ',"enabled":false' },
    { false, '"enabled":"false"' },
    { false, payload(DUBBO, '{"disabled":"true"}') },
  }) do
    it(("is %s with %s"):format(case[1] and "picked" or "not picked", case[2]), served(function(_, c)
      local data = ('{"id":"a","address":"h","port":80,"serviceType":"DYNAMIC",%s}'):format(case[2])
      assert(c:create("/s/shop/a", data, { parents = true }))
      check(c, "/s", "curator", case[1])
    end))
  end
end)

describe("a provider of Dubbo", function()
  for _, case in ipairs({
    { true, "enabled=true&disabled=false" },
    { true, "enabled=&disabled=" },
    { false, "enabled=FALSE" },
    { false, "enabled=no" },
    { false, "disabled=True" },
    { false, "", "override://h:80/shop?disabled=true" },
    { false, "", "override://0.0.0.0/shop?disabled=true" },
    { false, "group=g&version=1", "override://h:80/shop?disabled=true&group=g&version=1&enabled=true" },
    { false, "zone=a", "override://0.0.0.0/shop?disabled=true&~zone=a" },
    { false, "", "absent://h:80/shop?disabled=true" },
    { false, "", "override://0.0.0.0/shop?disabled=true&providerAddresses=other:80,h:80" },
    { false, "", "override://0.0.0.0/shop?disabled=true&providerAddresses=h" },
    { false, "", "override://0.0.0.0/shop?disabled=true&providerAddresses=0.0.0.0:80" },
    { false, "", "override://h/shop?disabled=true&configVersion=v2.7&side=provider" },
    { true, "", "override://other/shop?disabled=true&configVersion=v2.7&side=provider" },
    { true, "", "override://h/shop?disabled=true&configVersion=v2.7&side=consumer" },
    { true, "", "override://0.0.0.0/shop?disabled=true&providerAddresses=other:80,h:81" },
    { true, "disabled=false", "absent://h:80/shop?disabled=true" },
    { true, "zone=b", "override://0.0.0.0/shop?disabled=true&~zone=a" },
    { true, "version=2", "override://h:80/shop?disabled=true&version=1" },
    { true, "", "override://h:81/shop?disabled=true" },
    { true, "", "override://h/shop?disabled=true" },
    { true, "", "override://h:80/shop?disabled=true&enabled=false" },
    { true, "", "override://h:80/shop?disabled=true&application=other" },
    { true, "", "override://h:80/shop?weight=1", "no URL" },
    { true, "disabled=true", "override://h:80/shop?disabled=false" },
    { true, "", "override://0.0.0.0/shop?disabled=true&priority=9", "override://h:80/shop?disabled=false" },
  }) do
    it(("is %s with %s"):format(case[1] and "picked" or "not picked", table.concat(case, " ", 2)),
      served(function(_, c)
        assert(c:ensure("/dubbo/shop/providers/" .. node("dubbo://h:80/shop?" .. case[2])))
        for i = 3, #case do
          assert(c:ensure("/dubbo/shop/configurators/" .. node(case[i])))
        end
        check(c, "/dubbo", "dubbo", case[1])
      end))
  end

  it("follows a rule that comes and goes", served(function(_, c)
    local rule = "/dubbo/shop/configurators/" .. node("override://h:80/shop?disabled=true")
    assert(c:ensure("/dubbo/shop/providers/" .. node("dubbo://h:80/shop")))
    local changes = c:discovery("/dubbo", { dialect = "dubbo" }):changes("shop")
    assert.is_true(assert(changes:next(30))[1].enabled)
    assert(c:ensure(rule))
    repeat until not assert(changes:next(30))[1].enabled
    assert(c:delete(rule))
    assert.is_true(assert(changes:next(30))[1].enabled)
  end))
end)
