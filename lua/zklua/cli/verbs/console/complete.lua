local completion = require "zklua.cli.shell.completion"

--- What a shell's completion asks: packaging/zklua.bash.
return {
  summary = "print the completions of a partial command line, for shell completion",
  arguments = { { "LINE", "the arguments up to the cursor; put -- before a LINE that starts with an option" } },
  options = { { "--console", "split LINE as the console does, not as a shell does" } },

  run = function(sh, args)
    local ok, found = sh.runtime:timeout(1, completion.find, sh, sh.groups(), args.line, not args.console)
    if ok and not found then -- the shell may know; a directory of this machine is no node
      return nil, "", "NOMATCH"
    end
    for _, item in ipairs(ok and found and found.items or {}) do
      sh:emit({ text = item.text, ending = item.ending })
    end
    return true
  end,

  text = function(record)
    return record.text .. (record.ending == " " and "" or record.ending)
  end,
}
