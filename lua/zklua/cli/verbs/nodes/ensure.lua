local acl_options = require "zklua.cli.shell.acl_options"

return {
  summary = "create nodes and their parents if they do not exist",
  writes = true,
  arguments = { { "PATH+", "the nodes to create" } },
  options = { { "--acl ACL", "the ACL of every new node, including parents (default: ZKLUA_ACL, rc.lua, or open)" } },
  details = "ensure /app/locks /app/queue   idempotent; prints nothing",

  run = function(sh, args)
    local options, message, code = acl_options.read(args, sh.compat)
    if not options then
      return nil, message, code
    end
    local client
    client, message, code = sh:client()
    if not client then
      return nil, message, code
    end
    for _, word in ipairs(args.path) do -- a wildcard would only find what is there
      local path = sh:path(word)
      if not sh:only_says("create " .. path .. " if it does not exist") then
        local ok
        ok, message, code = client:ensure(path, options)
        if not ok then
          return nil, message, code
        end
        sh:emit({ path = path })
      end
    end
    return true
  end,

  text = function() end,
}
