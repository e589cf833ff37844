local verbs = require "zklua.cli.shell.verb"

return {
  summary = "close the session and exit the console",
  common = verbs.NO_DRY_RUN,

  run = function(sh)
    if sh.console then
      sh.console.over = true
    end
    return true
  end,
}
