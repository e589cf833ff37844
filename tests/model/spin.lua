-- Runs Spin's verifier on a model in this folder.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")

local spin = {}

-- Returns the verifier's report, after the commands that repeat it and print a counterexample.
local function search(model, defaults, settings)
  local translate = "spin"
  for name, default in pairs(defaults) do
    translate = ("%s -D%s=%s"):format(translate, name, settings[name] or default)
  end
  local command = ("%s -a %s && gcc -w -DSAFETY -DNOREDUCE -DMEMLIM=1024 -o pan pan.c && ./pan -n -m100000 -w22")
    :format(translate, model)

  -- Spin writes beside the model and into the working directory.
  local directory = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-model-XXXXXX"))
  files.write(directory .. "/" .. model, files.read("tests/model/" .. model))
  local result = program.run({ "sh", "-c", command }, { cwd = directory })
  program.run({ "rm", "-rf", directory })
  assert(result.code == 0 and result.signal == 0, command .. " failed:\n" .. result.stdout .. result.stderr)
  return ("%s\n%s -t -p -g %s\n%s"):format(command, translate, model, result.stdout)
end

-- Returns holds(settings), which asserts that no run of the model violates an assertion, and
-- finds(violation, settings), which asserts that some run violates the named one. Settings override `defaults`.
function spin.checks(model, defaults)
  local function holds(settings)
    local report = search(model, defaults, settings)
    assert(report:find("errors: 0\n"), report)
    -- The verifier also reports no errors when it runs out of memory or depth.
    assert(report:find("Full statespace search") and not report:find("Search not completed")
      and not report:find("depth too small"), "the search was not exhaustive:\n" .. report)
  end

  local function finds(violation, settings)
    local report = search(model, defaults, settings)
    assert(report:find("assertion violated[^\n]*" .. violation), report)
  end

  return holds, finds
end

return spin
