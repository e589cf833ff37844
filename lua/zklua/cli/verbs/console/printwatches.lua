local verbs = require "zklua.cli.shell.verb"

return {
  summary = "turn the printing of watch notifications on or off",
  arguments = { { "SWITCH?", "on or off; omit it to print the current setting" } },

  complete = function()
    return { "off", "on" }
  end,
  common = verbs.NO_DRY_RUN,

  run = function(sh, args)
    local root = sh.root
    if args.switch == "on" or args.switch == "off" then
      root.print_watches = args.switch == "on"
    elseif args.switch then
      return nil, ("printwatches: invalid argument %q: expected on or off"):format(args.switch), "USAGE"
    else
      sh:emit({ printwatches = root.print_watches ~= false })
    end
    return true
  end,

  text = function(record)
    return "printwatches is " .. (record.printwatches and "on" or "off")
  end,
}
