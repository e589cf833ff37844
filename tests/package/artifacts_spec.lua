-- The release artifacts, as their users get them.
--
-- In the job `artifacts`, ZKLUA_SPECS_ARTIFACTS names the output of `tools/release --all`. Each architecture then runs
-- in roots of Debian's packages, under emulation if it is not this machine's. Otherwise the build under test is
-- packed, and its tarball runs with copies of this machine's libc and busybox.
local capabilities = require("support.capabilities")
local files = require("support.file")
local program = require("support.program")
local roots = require("support.root")
local uv = require("luv")

local ARTIFACTS = os.getenv("ZKLUA_SPECS_ARTIFACTS")
local VERSION = files.read("CMakeLists.txt"):match("project%(zklua VERSION (%S+)")
local GLIBC = "2.34" -- as the manual states
local NATIVE, NATIVE_TRIPLET = program.run({ "sh", "-c", "dpkg --print-architecture; cc -print-multiarch" })
  .stdout:match("(%S+)\n(%S+)")
local MACHINES = { [NATIVE] = uv.os_uname().machine, amd64 = "x86_64", arm64 = "aarch64" }
local TRIPLETS = { [NATIVE] = NATIVE_TRIPLET, amd64 = "x86_64-linux-gnu", arm64 = "aarch64-linux-gnu" }
local ARCHITECTURES = ARTIFACTS and { "amd64", "arm64" } or { NATIVE }
-- By package: the Debian packages whose code it contains.
local THIRD_PARTY = {
  zklua = "liblua5.4 lua-luv libuv1 lua-cjson lua-argparse libssl zlib1g libdeflate libutf8proc llhttp dygraphs",
  ["lua-zklua"] = "libssl libdeflate", libzklua0 = "", ["libzklua-dev"] = "",
}

local FIRST_LOCK, FIRST_COMMANDS = files.read("README.md"):match("## The first lock.-```lua\n(.-)```.-```sh\n(.-)```")
local UNPACK, USE_LIBRARY = files.read("docs/getting-started/install.md")
  :match("```sh tarball\n(.-)```.-```sh library\n(.-)```")

-- Not program.run, whose time limit is too short for downloads and emulation.
local function sh(script, ...)
  local words = { "exec 2>&1; timeout -s KILL 240 sh -euc" }
  for _, word in ipairs({ script, "sh", ... }) do
    words[#words + 1] = "'" .. word:gsub("'", "'\\''") .. "'"
  end
  local pipe = assert(io.popen(table.concat(words, " ") .. " </dev/null"))
  local output = pipe:read("a")
  assert(pipe:close(), output)
  return output
end

describe("the release #once", function()
  local work, folder

  lazy_setup(function()
    work = sh("mktemp -d"):match("[^\n]+")
    if ARTIFACTS then
      folder = assert(uv.fs_realpath(ARTIFACTS), ARTIFACTS .. " does not exist: run tools/release --all")
    else
      folder = work .. "/artifacts"
      sh('tools/source_archive "$2"; tools/release --from "$1" --output "$2"', program.build(), folder)
    end
  end)

  lazy_teardown(function()
    sh('rm -rf "$1"', work)
  end)

  local function tarball(architecture)
    return ("%s/zklua-%s-%s.tar.gz"):format(folder, VERSION, TRIPLETS[architecture])
  end

  local function deb(name, architecture)
    return ("%s/%s_%s_%s.deb"):format(folder, name, VERSION, architecture)
  end

  local function new_directory()
    return assert(uv.fs_mkdtemp(work .. "/XXXXXX"))
  end

  local function emulator(architecture)
    if architecture == NATIVE then
      return ""
    end
    -- Debian 12's qemu refuses PR_SET_CHILD_SUBREAPER.
    sh('[ -d "$1" ] || tools/unpack_debian --suite trixie "$1" qemu-user', work .. "/qemu")
    local line = files.read(("%s/qemu/usr/share/qemu/binfmt.d/qemu-%s.conf"):format(work, MACHINES[architecture]))
    return (line:gsub(":/usr/", function(path) return ":" .. work .. "/qemu" .. path:sub(2) end))
  end

  -- Returns a function that runs a script in a root with busybox, these packages and their dependencies.
  local function machine(architecture, name, ...)
    local root = ("%s/%s-%s"):format(work, name, architecture)
    if ARTIFACTS and not uv.fs_stat(root) then
      sh('tools/unpack_debian --arch "$@"', architecture, root, "busybox", ...)
    elseif not uv.fs_stat(root) then
      local copy = roots.new()
      copy:add("/bin/busybox", program.zklua())
      sh('rm "$1$2"; mv "$1" "$3"', copy.path, program.zklua(), root)
    end
    return function(home, script)
      return sh('tests/package/minimal_root.sh "$@"', root, home, script, emulator(architecture))
    end
  end

  local function new_home(download)
    local home = new_directory()
    files.write(home .. "/job.lua", FIRST_LOCK)
    sh('cp tools/share_check.lua ${2:+"$2"} "$1"', home, download or "")
    return home
  end

  it("has exactly the expected files, with checksums", function()
    local names = { ("zklua-%s.tar.gz"):format(VERSION), ("zklua-%s-1.src.rock"):format(VERSION) }
    for _, architecture in ipairs(ARCHITECTURES) do
      names[#names + 1] = tarball(architecture):match("[^/]+$")
      for name in pairs(THIRD_PARTY) do
        names[#names + 1] = deb(name, architecture):match("[^/]+$")
      end
    end
    table.sort(names)
    assert.equal(table.concat(names, ": OK\n") .. ": OK\n",
      sh('export LC_ALL=C; cd "$1"; sha256sum -c SHA256SUMS | sort', folder))
    assert.equal("SHA256SUMS\n" .. table.concat(names, "\n") .. "\n", sh('LC_ALL=C ls -A "$1"', folder))
  end)

  it("has the source of this tree, with its licence, in the archive and the rock", function()
    assert.equal("", sh([[
      tar -C "$1" --strip-components=1 -xzf "$2.tar.gz"
      cmp LICENSE "$1/LICENSE"
      test -x "$1/tools/run"
      test ! -e "$1/.git"
      unzip -q -d "$1/rock" "$2-1.src.rock"
      cmp LICENSE "$1/rock/zklua/LICENSE"
      cmp ./*.rockspec "$1"/rock/*.rockspec
      [ -e .git ] || exit 0
      git ls-files -z | xargs -0 sha256sum >"$1/sums"
      cd "$1"
      sha256sum --quiet -c sums
      cd rock/zklua
      grep -E '  (lua|luarocks|src)/' ../../sums | sha256sum --quiet -c]],
      new_directory(), folder .. "/zklua-" .. VERSION))
  end)

  it("has a tarball whose library serves a stock Lua, as the manual says", function()
    assert.matches("/.local/opt/zklua/share/lua/5.4/zklua/init.lua\n/a\n$", sh('cd "$1"; HOME=$1\n' .. UNPACK
      .. USE_LIBRARY .. [[unset LUA_PATH_5_4 LUA_CPATH_5_4; lua5.4 -e 'local zk, file = require "zklua"; print(file)
      print((zk.connect("memory:"):create("/a", "")))']], new_home(tarball(NATIVE))))
  end)

  for _, architecture in ipairs(ARCHITECTURES) do
    local how = architecture == NATIVE and "" or ", emulated"
    local it_runs = capabilities.guard("user_mount", "user_network", how ~= "" and "user_binfmt" or nil)

    describe("for " .. architecture .. how, function()
      it("has the licences of all the code in each package, and in the tarball", function()
        local unpacked = new_directory()
        sh('tar -C "$1" --strip-components=1 -xzf "$2"', unpacked, tarball(architecture))
        for name, parts in pairs(THIRD_PARTY) do
          sh('dpkg-deb -x "$2" "$1"; diff -r --no-dereference "$1/share/doc/$3" "$1/usr/share/doc/$3"',
            unpacked, deb(name, architecture), name)
          local doc = unpacked .. "/share/doc/" .. name
          local copyright = files.read(doc .. "/copyright")
          assert.equal(1, (copyright:find(files.read("LICENSE"), 1, true)), name)
          for part in parts:gmatch("%S+") do
            local licences = files.read(doc .. "/licences.txt")
            local section = (licences .. "==== "):match("==== %S*" .. part:gsub("%p", "%%%0") .. "%S* %d(.-)==== ")
            assert.matches("Copyright", assert(section, name .. " lacks the licence of " .. part))
            assert.truthy(copyright:find(licences, 1, true), name)
          end
        end
      end)

      it("has the same files in the tarball as in the four packages", function()
        local list = [[sed -n "s,^[^/]*/\(usr/\)\?,,; s,^lib/$3/,lib/,; s,\.1\.gz$,.1,; /lintian/d; /[^/]$/p" | sort]]
        assert.equal(sh('tar -tzf "$1" | ' .. list, tarball(architecture), "", TRIPLETS[architecture]),
          sh('for file in "$1"/*_"$2".deb; do dpkg-deb --fsys-tarfile "$file" | tar -t; done | ' .. list,
            folder, architecture, TRIPLETS[architecture]))
        assert.equal(("Architecture: %s\nDepends: libzklua0 (= %s)\n"):format(architecture, VERSION),
          sh('dpkg-deb -f "$1" Architecture Depends', deb("libzklua-dev", architecture)))
      end)

      if ARTIFACTS then
        it("has packages without an error from lintian", function()
          assert.not_matches("%f[%w]E: ",
            sh('lintian --allow-root --fail-on error "$1"/*_"$2".deb', folder, architecture))
        end)
      end

      it("has packages that depend on the glibc that their files need, and need no other library", function()
        for name, others in pairs({ zklua = "", ["lua-zklua"] = ", lua-luv", libzklua0 = "" }) do
          local elf = sh([[dpkg-deb -x "$2" "$1"
            find "$1" -type f \( -name zklua -path '*/bin/*' -o -name '*.so*' \) -exec readelf -hdVW {} +]],
            new_directory(), deb(name, architecture))
          local newest = 0
          for minor in elf:gmatch("Name: GLIBC_2%.(%d+)") do
            newest = math.max(newest, tonumber(minor))
          end
          assert.equal(("Architecture: %s\nDepends: libc6 (>= 2.%d)%s\n"):format(architecture, newest, others),
            sh('dpkg-deb -f "$1" Architecture Depends', deb(name, architecture)))
          assert(not ARTIFACTS or newest <= tonumber(GLIBC:match("%d+$")),
            ("%s needs glibc 2.%d, but the manual states %s: build on Debian 12"):format(name, newest, GLIBC))
          for library in elf:gmatch("Shared library: %[(.-)%]") do
            assert.truthy(library:find("^lib[cm]%.so%.6$") or library:find("^ld%-linux"), library)
          end
          assert.is_nil(elf:match("RUNPATH[^\n]*") or elf:match("RPATH[^\n]*"))
        end
      end)

      it_runs("has a tarball that runs the README's first lock for an ordinary user without build tools", function()
        local output = machine(architecture, "libc")(new_home(tarball(architecture)), [[
          id -u; uname -m
          for tool in cc gcc make cmake git lua lua5.4; do if command -v $tool; then exit 1; fi; done
        ]] .. UNPACK .. FIRST_COMMANDS .. "zklua get /report")
        assert.matches(("^1000\n%s\nzklua %s[^\n]*\nacquired, fencing token %%d+\nonly one process at a time runs "
          .. "this\n.*report\nzookeeper\nall well\n$"):format(MACHINES[architecture], VERSION), output)
      end)

      if not ARTIFACTS then
        return
      end

      local function with_packages()
        return machine(architecture, "packages", deb("zklua", architecture), deb("lua-zklua", architecture),
          deb("libzklua0", architecture), deb("libzklua-dev", architecture), "lua5.4", "luajit", "libssl3")
      end

      it_runs("has packages that run the tour, and share a lock and a queue in Lua 5.4 and LuaJIT", function()
        local run = with_packages()
        assert.matches("is the leader", run(new_home(), "zklua /usr/share/zklua/scripts/tour.lua"))
        assert.equal(("two processes shared a lock and a queue\n"):rep(2),
          run(new_home(), "for lua in lua5.4 luajit; do $lua share_check.lua local:; done"))
      end)

      it_runs("has packages that serve TLS, and build and run the example in C", function()
        local run, home = with_packages(), new_home()
        sh([[cd "$1"; dpkg-deb -x "$3" .; dpkg-deb -x "$4" .
          "$2-gcc" -Iusr/include usr/share/zklua/scripts/c/lock.c -L"usr/lib/$2" -lzklua -o lock
          openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -subj /CN=zk \
            -addext subjectAltName=IP:127.0.0.1]],
          home, TRIPLETS[architecture], deb("libzklua-dev", architecture),
          deb("libzklua0", architecture))
        assert.equal("/tls\ninside\noutside\n", run(home, [[
          : >log
          zklua server --memory --listen 127.0.0.1:2181,tls:127.0.0.1:2281 --cert cert --key key 2>log &
          until grep -q serving log; do kill -0 $!; sleep 0.1; done
          ZKLUA_TLS_CA=cert zklua -s tls:127.0.0.1:2281 -e 'print((assert(assert(zk.connect()):create("/tls", ""))))'
          ./lock 0 127.0.0.1 2181]]))
      end)
    end)
  end

  if ARTIFACTS then
    capabilities.guard("user_mount", "user_network", "user_binfmt")(
      "opens on ARM a data directory that x86-64 wrote, and the reverse", function()
      local home = new_home()
      files.write(home .. "/zoo.cfg", "dataDir=data\nclientPortAddress=127.0.0.1\nclientPort=2181\nsnapCount=100\n")
      files.write(home .. "/write.lua", [[
        local c = assert(require("zklua").connect())
        for i = 1, 255 do
          assert(c:create("/节点-", string.char(i):rep(i), { sequential = true }))
        end]])
      -- Returns the nodes and the root's stat, before and after more writes. The server is killed.
      local function session(architecture)
        sh('rm -rf "$1/.local"; cp "$2" "$1"', home, tarball(architecture))
        machine(architecture, "libc")(home, UNPACK .. [[
          export ZKLUA_SERVER=127.0.0.1:2181
          : >log
          zklua server zoo.cfg 2>log &
          until grep -q serving log; do kill -0 $! || ! cat log; sleep 0.1; done
          nodes() { zklua dump /; zklua stat /; }
          nodes >before; zklua write.lua; nodes >after]])
        return files.read(home .. "/before"), files.read(home .. "/after")
      end
      local _, written = session("amd64")
      assert.equal(255, select(2, written:gsub("节点", "")))
      assert.is_true(#files.names(home .. "/data/version-2", "^snapshot%.") > 1)
      local read, rewritten = session("arm64")
      assert.equal(written, read)
      assert.equal(510, select(2, rewritten:gsub("节点", "")))
      assert.equal(rewritten, (session("amd64")))
    end)
  end
end)
