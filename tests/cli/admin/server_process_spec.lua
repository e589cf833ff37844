--- doctor and preflight read the flags of a running JVM with one parser. The expected values are those of OpenJDK 17.
local files = require "support.file"
local program = require "support.program"
local uv = require "luv"

local MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
local FLAG = "-Djute.maxbuffer="
local RIGHT, WRONG = FLAG .. "2000000", FLAG .. "3000000"

describe("the flags of a running JVM #once", function()
  local dir, process

  -- Starts a process that looks like a JVM in /proc.
  local function start(case)
    local argv = { "sh", "-c", "echo ready; read line" }
    for _, words in ipairs({ case.flags or {}, { case.main or MAIN, "zoo.cfg" }, case.arguments or {} }) do
      for _, word in ipairs(words) do
        argv[#argv + 1] = word
      end
    end
    if case.title then
      argv = { "bash", "-c", 'exec -a "$0" "$@"', case.title, table.unpack(argv) }
    end
    process = program.start(argv, { cwd = dir, stdin = true, env = case.env })
    process:says("ready")
  end

  local function doctor()
    return program.run({ program.zklua(), "doctor", dir .. "/data", "--json" }).stdout
  end

  local function preflight()
    return program.run({ program.zklua(), "preflight", dir, "--json", "--jvm-flags", RIGHT }).stdout
  end

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-process-XXXXXX"))
    assert(os.execute(("cd '%s' && mkdir -p data/version-2 && mkfifo fifo"):format(dir)))
    files.write(dir .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=0\n"):format(dir))
    files.write(dir .. "/flags", RIGHT .. "\n")
    files.write(dir .. "/nested", WRONG .. " -XX:VMOptionsFile=flags\n")
    files.write(dir .. "/continued", "-XX:VMOptionsFile=/dev/null " .. RIGHT .. "\n")
    files.write(dir .. "/unknown", "--option-of-a-newer-java " .. RIGHT .. "\n")
  end)

  after_each(function()
    process:kill("sigkill")
    process:finish()
    os.execute("rm -r '" .. dir .. "'")
  end)

  for i, case in ipairs({
    { "count by the last of a name", flags = { WRONG, RIGHT } },
    { "end at the main class", flags = { RIGHT }, arguments = { WRONG } },
    { "are found in a process that is named after the main class", title = MAIN, flags = { RIGHT } },
    { "include an @file", flags = { WRONG, "@flags" } },
    { "include a VMOptionsFile", flags = { WRONG, "-XX:VMOptionsFile=flags" } },
    { "include a VMOptionsFile in an @file", flags = { "@nested" } },
    { "include the rest of an @file after a VMOptionsFile", flags = { WRONG, "@continued" } },
    { "include an empty file", flags = { RIGHT, "@/dev/null" } },
    { "include JAVA_TOOL_OPTIONS", env = { JAVA_TOOL_OPTIONS = RIGHT } },
    { "prefer JDK_JAVA_OPTIONS to that", env = { JAVA_TOOL_OPTIONS = WRONG, JDK_JAVA_OPTIONS = RIGHT } },
    { "prefer the command line to that", env = { JDK_JAVA_OPTIONS = WRONG }, flags = { RIGHT } },
    { "prefer _JAVA_OPTIONS to all", env = { _JAVA_OPTIONS = RIGHT }, flags = { WRONG } },
    { "may be quoted in a variable", env = { JAVA_TOOL_OPTIONS = FLAG .. '"2000000"' } },
    { "are not found inside another's value", env = { JAVA_TOOL_OPTIONS = RIGHT .. " -Dother=" .. WRONG } },
    { "may name a relative file in a variable", env = { JDK_JAVA_OPTIONS = "@flags" } },
    { "may be unknown in a variable", env = { JAVA_TOOL_OPTIONS = "-XX:+IgnoreUnrecognizedVMOptions x " .. RIGHT } },
    { "may be unknown in a file", flags = { "@unknown" } },
    { "may follow an empty class path", flags = { "-cp", "", RIGHT } },
  }) do
    it(case[1] .. (i > 1 and " #heavy" or ""), function()
      start(case)
      assert.matches("the maximum packet size is set to 2000000 bytes", doctor(), 1, true)
      assert.matches("runs with the JVM flags that were checked", preflight(), 1, true)
    end)
  end

  it("have an empty value after a -D without one", function()
    start({ flags = { "-Dzookeeper.skipACL=yes", "-Dzookeeper.skipACL" } })
    assert.not_matches("skipACL", doctor(), 1, true)
  end)

  for name, problem in pairs({ missing = "No such file or directory", fifo = "not a regular file" }) do
    it("that name the file '" .. name .. "' are read around it by doctor, and not compared by preflight", function()
      start({ env = { JDK_JAVA_OPTIONS = "@" .. name .. " " .. RIGHT } })
      assert.matches("the maximum packet size is set to 2000000 bytes", doctor(), 1, true)
      assert.matches("were not compared: [^\n]*" .. name .. ": " .. problem, preflight())
    end)
  end

  it("are taken only from the command line for a server that is not Java", function()
    start({ main = "server", flags = { RIGHT }, env = { _JAVA_OPTIONS = "-Dzookeeper.skipACL=yes" } })
    local output = doctor()
    assert.matches("the maximum packet size is set to 2000000 bytes", output, 1, true)
    assert.not_matches("skipACL", output, 1, true)
  end)
end)
