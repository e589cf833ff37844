local proc = require("support.proc")
local program = require("support.program")
local wait_for = require("support.apache").wait_for

describe("support.proc", function()
  it("counts a process as alive until its last thread has ended", function()
    local process = program.start({ "/usr/bin/python3", "-c", [[
import ctypes, os, threading
threading.Thread(target=lambda: (os.read(0, 1), os._exit(0))).start()
ctypes.CDLL(None).pthread_exit(None)
]] }, { stdin = true })
    finally(function() process:kill("sigkill") end)
    assert(wait_for(10, function() return proc.state(process.pid) == "Z" end))
    assert.is_true(proc.lives(process.pid))

    process:kill("sigkill") -- it stays a zombie, because no event loop runs
    assert(wait_for(10, function() return not proc.lives(process.pid) end))
    assert.equal("Z", proc.state(process.pid))
    process:finish()
    assert.is_false(proc.lives(process.pid))
  end)
end)
