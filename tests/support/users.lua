--- Clients with passwords, and ACLs in a short form, such as "ann:cdrwa,world:r".
local acl_text = require("zklua.client.acl_text")
local acls = require("zklua.client.acl")
local zk = require("zklua")

local OPEN = "world:anyone:cdrwa"

local M = {}

--- Returns the functions below. Before each test, `take` gets new clients of ann, of bob, and without a password.
function M.for_each(us, before_each, take)
  local known, warnings, ann = {}, nil, nil

  function known.options_of(user, more)
    more = more or {}
    more.auth = user and { { "digest", user .. ":secret" } }
    more.log = function(level, text) warnings[#warnings + 1] = level ~= "info" and level ~= "debug" and text or nil end
    return more
  end

  function known.warned()
    assert(zk.sleep(0)) -- `log` runs in a task of its own
    return warnings
  end

  function known.client(user, more)
    return us:client(known.options_of(user, more))
  end

  function known.acl(text)
    local list = {}
    for name, perms in text:gmatch("(%a+):(%a+)") do
      list[#list + 1] = name == "world" and zk.acl.world(perms) or name == "host" and zk.acl.ip("127.0.0.1", perms)
        or zk.acl.digest(name, "secret", perms)
    end
    return list
  end

  function known.acl_of(path, c)
    local text = acl_text.format(acl_text.decode(acls.encode((assert((c or ann):get_acl(path))))))
    return text == OPEN and "open"
      or (text:gsub("digest:(%a+):[^:]+", "%1"):gsub(":anyone", ""):gsub("ip:[^:]+", "host"))
  end

  function known.only_child(path)
    local names = assert(ann:children(path))
    assert(#names == 1, ("%s has %d children"):format(path, #names))
    return path .. "/" .. names[1]
  end

  before_each(function()
    warnings = {}
    ann = known.client("ann")
    take(ann, known.client("bob"), known.client())
  end)
  return known
end

return M
