local program = require("support.program")

describe("the completion for bash #once", function()
  local server, port

  setup(function()
    server = program.start({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0" })
    port = server:says("serving at 127%.0%.0%.1:(%d+)", "stderr")
    assert.equal(0, program.run({ program.zklua(), "-s", "127.0.0.1:" .. port, "ensure",
      "/app/my node/x", "/hosts/10.0.0.1:80", "/hosts/10.0.0.1:81" }).code)
  end)

  teardown(function()
    server:kill("sigterm")
    server:finish()
  end)

  -- What comes of a line, in place of what bash takes for its last word: it takes words apart at colons.
  for _, case in ipairs({
    { "zklua getA", "getAcl getAllChildrenNumber" },
    { "zklua get --js", "--json" },
    { "zklua get /a", "/app/" },
    { "zklua get /app/", "/app/my\\ node/" },
    { 'zklua get "/app/my', "/app/my node/" },
    { "zklua get /hosts/1", "/hosts/10.0.0.1:80 /hosts/10.0.0.1:81" },
    { "zklua get /hosts/10.0.0.1:", "80 81" },
    { "zklua get /hosts/10.0.0.1:8", "80 81" },
    { "zklua -s 127.0.0.1:PORT get /zookeeper/c", "/zookeeper/config" },
    { "zklua get /home", "" },
    { "zklua cp /a", "/app/" },
    { "zklua cp @dum", "files" },
    { "zklua load /", "files" },
  }) do
    it("knows what follows " .. case[1], function()
      local line = case[1]:gsub("PORT", port)
      local tries, result = 0, nil
      repeat -- the server has a second, and a busy one may need more
        result = program.run({ "bash", "-c", [[
          compopt() { test "$2" != default || COMPREPLY+=(files); }
          source packaging/zklua.bash
          COMP_LINE=$1 COMP_POINT=${#1} COMP_WORDS=(${1//:/ : }) COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
          _zklua
          echo "${COMPREPLY[*]}"]], "bash", line }, { env = {
          PATH = program.build() .. ":" .. os.getenv("PATH"), ZKLUA_SERVER = "127.0.0.1:" .. port,
        } })
        tries = tries + 1
      until result.stdout ~= "\n" or case[2] == "" or tries == 20
      assert.equal(case[2] .. "\n", result.stdout, result.stderr)
    end)
  end
end)
