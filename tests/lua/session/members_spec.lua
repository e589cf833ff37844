-- Where a client finds a member of the ensemble, by the member's line.
local members = require("zklua.session.members")

describe("the endpoint of a member", function()
  for _, case in ipairs({
    { "", plain = "zk1:1?", tls = "tls:zk1:2?" },
    { ";2181", plain = "zk1:2181", tls = "tls:zk1:2?" },
    { ";front:2181;", plain = "front:2181", tls = "tls:front:2?" },
    { ";0.0.0.0:2181;0.0.0.0:2281", plain = "zk1:2181", tls = "tls:zk1:2281" },
    { ";front:2181;[::1]:2281", plain = "front:2181", tls = "tls:[::1]:2281" },
    { ";;2281", plain = "zk1:1?", tls = "tls:zk1:2281" },
    { ";;front:2281", plain = "front:1?", tls = "tls:front:2281" },
  }) do
    it(("with %q is %s or %s, where ? marks a guess"):format(case[1], case.plain, case.tls), function()
      local member = members.parse("server.1=zk1:2888:3888:participant" .. case[1])[1]
      local function endpoint(like)
        local found, is_guess = members.endpoint(member, like)
        return found .. (is_guess and "?" or "")
      end
      assert.same({ case.plain, case.tls }, { endpoint("other:1"), endpoint("tls:other:2") })
    end)
  end
end)
