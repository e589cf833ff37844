--- Reports the nodes that `doctor` could not check, so that a partial look is not taken for a clean result. The subject
--- is that of nodes.lua, or a table with only `failure`; report.lua says what a check is.
local when = require "zklua.cli.display.when"

return {
  {
    name = "coverage", fine = "all nodes were checked",
    ---@param nodes table
    ---@param tell fun(severity: string, what: string, advice: string)
    look = function(nodes, tell)
      if nodes.failure then
        tell("soon", "the nodes were not checked: " .. nodes.failure, "run doctor again, or with -q to skip the nodes")
        return
      end
      if nodes.stopped then
        tell("note", ("only the first %s nodes were checked, up to %s"):format(when.count(nodes.count), nodes.stopped),
          "use `zklua du` or `zklua find` to search a tree of any size")
      end
      if nodes.denied.first then
        tell("note", ("no permission to read %s: not checked"):format(nodes.denied:paths()),
          "authenticate with --auth @FILE")
      end
    end,
  },
}
