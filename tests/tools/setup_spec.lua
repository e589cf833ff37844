local files = require("support.file")
local program = require("support.program")

local function write(name, text)
  local file = assert(io.open(name, "w"))
  file:write(text)
  file:close()
  assert(os.execute("chmod +x '" .. name .. "'"))
end

-- tools/setup on a machine of which some commands are pretended: a table of scripts by name.
describe("tools/setup #once", function()
  local bin

  before_each(function()
    local pipe = io.popen("mktemp -d")
    bin = pipe:read("*l")
    pipe:close()
    write(bin .. "/node", "#!/bin/sh\necho 26.0.0\n")
  end)

  after_each(function()
    os.execute("rm -rf '" .. bin .. "'")
  end)

  local function run_with(commands, ...)
    for name, body in pairs(commands) do
      write(bin .. "/" .. name, "#!/bin/sh\n" .. body .. "\n")
    end
    return program.run({ ... }, { env = {
      PATH = bin .. ":" .. os.getenv("PATH"),
      CC = false,
      ZKLUA_OFFLINE = false,
      LD_PRELOAD = false, -- a sanitizer would judge the shell's tools, and slow them down
    } })
  end

  local function setup_with(commands, ...)
    return run_with(commands, "tools/setup", ...)
  end

  local NOTHING_INSTALLED = "exit 1"
  local NOBODY = "echo 1000"

  -- Writes a copy that has temporary folders as /usr/local and home.
  local function copy()
    assert(os.execute(("mkdir -p '%s/tools'"):format(bin)))
    write(bin .. "/tools/setup", (files.read("tools/setup"):gsub("/usr/local", bin .. "/usr")
      :gsub("${HOME%-}", bin .. "/home")))
    return bin .. "/tools/setup"
  end

  -- The packages of the command that an ordinary user is told to run as root, as a set.
  local function printed(result)
    assert.equal(2, result.code, result.stderr)
    local names = {}
    for name in result.stderr:match("%-%-no%-remove ([^\n]*)"):gmatch("%S+") do
      names[name] = true
    end
    return names
  end

  -- Those packages on an empty system that cannot get package lists.
  local function asked_for(...)
    local result = run_with({ ["dpkg-query"] = NOTHING_INSTALLED, ["pkg-config"] = "exit 1", id = NOBODY,
      sudo = "exit 1", ["apt-get"] = "exit 100" }, copy(), ...)
    assert(os.remove(bin .. "/dpkg-query") and os.remove(bin .. "/apt-get"))
    return printed(result)
  end

  it("lists its groups", function()
    assert.equal(
      "busted utilities sasl apache luajit hosts nginx browser clickhouse prometheus redis tarantool spin clang "
        .. "package chroot lua55 zig static lint release vm ",
      (setup_with({}, "--list").stdout:gsub("\n", " ")))
  end)

  it("adds only busted for the group busted", function()
    local expected = asked_for()
    expected["lua-busted"] = true
    assert.same(expected, asked_for("busted"))
  end)

  it("installs the packages of every named group", function()
    local names = asked_for("clang", "hosts")
    assert.is_true(names["clang-22"] and names["lua-cqueues"] and names["ninja-build"])
    assert.is_nil(names.chromium)
  end)

  it("prints the one line for root to somebody who may not install", function()
    local result = setup_with({
      ["dpkg-query"] = NOTHING_INSTALLED, id = NOBODY, sudo = "exit 1", ["apt-get"] = "exit 99",
    }, "--tests")
    assert.equal(2, result.code)
    local count = 0
    for line in result.stderr:gmatch("[^\n]*apt%-get install[^\n]*") do
      count = count + 1
      assert.truthy(line:find(" lua-busted", 1, true))
      assert.truthy(line:find(" ninja-build", 1, true))
    end
    assert.equal(1, count)
  end)

  it("wants no Java to run, and no ZooKeeper but its own", function()
    local result = setup_with({
      ["dpkg-query"] = NOTHING_INSTALLED, id = NOBODY, sudo = "exit 1", ["apt-get"] = "exit 99",
    })
    assert.equal(2, result.code)
    assert.truthy(result.stderr:find(" ninja-build", 1, true))
    for _, name in ipairs({ "java", "jre", "jdk", "zookeeper" }) do
      assert.falsy(result.stderr:find(name, 1, true), name)
    end
  end)

  it("names a compiler, CMake or Node.js that is missing or too old, before it installs anything", function()
    local function refusal(commands, ...)
      commands["apt-get"], commands["dpkg-query"] = "exit 99", NOTHING_INSTALLED
      local result = setup_with(commands, ...)
      assert.equal(1, result.code, result.stderr)
      return result.stderr
    end
    local advice = "; install it, or run tools/setup_toolchain\n"
    assert.equal("setup: GCC 16 or later is required, but PATH has version 9" .. advice
      .. "setup: CMake 4.4 or later is required, but PATH has none" .. advice,
      refusal({ cc = "echo 9", cmake = "exit 127" }))
    assert.equal("setup: CMake 4.4 or later is required, but PATH has version 3.25.1" .. advice,
      refusal({ cc = "echo clang version 22", cmake = "echo cmake version 3.25.1" }))
    assert.matches("^setup: Node.js 26 or later is required, but PATH has version 18.20.4; [^\n]*\n$",
      refusal({ cc = "echo 16", cmake = "echo cmake version 4.10.0", node = "echo 18.20.4" }, "browser"))
  end)

  it("installs no server and no LuaJIT", function()
    for name in pairs(asked_for("--bench")) do
      for part in ("luajit nginx resty clickhouse redis tarantool prometheus etcd krb5-kdc krb5-admin"):gmatch("%S+") do
        assert.is_nil(name:find(part, 1, true), name)
      end
    end
  end)

  describe("without apt", function()
    local function without_apt(...)
      assert(os.execute(("cd /usr/bin && for name in cat dirname tr; do ln -sf $PWD/$name '%s'; done"):format(bin)))
      os.remove(bin .. "/node")
      local result = program.run({ copy(), ... }, { env = { PATH = bin, ZKLUA_OFFLINE = false, LD_PRELOAD = false } })
      assert.equal(0, result.code, result.stderr)
      return result.stdout .. result.stderr
    end

    it("names the libraries and succeeds", function()
      assert.matches("libuv, OpenSSL 3 or 4, zlib, libdeflate, utf8proc and llhttp", without_apt(), 1, true)
      assert.matches("Debian packages: lua%-busted .* nginx ", without_apt("--tests"))
    end)

    it("prints nothing once zklua has been built", function()
      assert(os.execute(("mkdir -p '%s/build/release'"):format(bin)))
      write(bin .. "/build/release/zklua", "")
      assert.equal("", without_apt())
      write(bin .. "/busted", "")
      assert.equal("", without_apt("busted"))
    end)
  end)

  describe("with the real apt, a private package database and a dpkg that changes nothing", function()
    local function paragraph(name, version, fields)
      return ("Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: x\nDescription: x\n%s\n")
        :format(name, version, fields and fields .. "\n" or "")
    end

    -- Creates a machine without package lists. `installed` and `offered` are lists of { name, version, fields }.
    local function machine(installed, offered)
      local status, index = {}, {}
      offered[#offered + 1] = { "lua-argparse", "2" }
      for i, one in ipairs(installed) do
        status[i] = "Status: install ok installed\n" .. paragraph(one[1], one[2], one[3])
      end
      assert(os.execute(([[cd '%s' && touch dpkg.log && mkdir -p new/DEBIAN mirror \
        apt/etc/apt/preferences.d apt/etc/apt/apt.conf.d apt/var/lib/apt/lists/partial apt/var/log/apt \
        apt/var/cache/apt/archives/partial apt/var/lib/dpkg/updates]]):format(bin)))
      for i, one in ipairs(offered) do
        local file = ("%s_%s.deb"):format(one[1], one[2])
        local path, control = bin .. "/mirror/" .. file, paragraph(one[1], one[2], one[3])
        files.write(bin .. "/new/DEBIAN/control", control)
        files.write(bin .. "/new/padding", (" "):rep(90000))
        assert.equal(0, program.run({ "dpkg-deb", "-Znone", "-b", bin .. "/new", path }).code)
        index[i] = ("%sFilename: ./%s\nSize: %d\nInstalled-Size: 1000\nSHA256: %s\n\n"):format(control:sub(1, -2),
          file, #files.read(path), program.run({ "sha256sum", path }).stdout:match("%x+"))
      end
      files.write(bin .. "/mirror/Packages", table.concat(index))
      files.write(bin .. "/apt/var/lib/dpkg/status", table.concat(status))
      files.write(bin .. "/apt/etc/apt/sources.list", ("deb [trusted=yes] file:%s/mirror ./\n"):format(bin))
      files.write(bin .. "/apt.conf", (([[Dir "BIN/apt"; Dir::State::status "BIN/apt/var/lib/dpkg/status";
        Dir::Bin::dpkg "BIN/fake-dpkg"; APT::Sandbox::User "root";]]):gsub("BIN", bin)))
    end

    -- Returns the result of tools/setup on that machine, and what dpkg was asked to do.
    local function set_up(commands, ...)
      commands["fake-dpkg"] = ([[case $* in *--unpack* | *--remove*)
        echo "$*" >>%s/dpkg.log
        for name in invoke-rc.d update-rc.d deb-systemd-invoke deb-systemd-helper systemctl; do
          [ "$(command -v $name)" -ef /bin/true ] || echo "package scripts would run $name" >>%s/dpkg.log
        done ;; esac]]):format(bin, bin)
      local result = run_with(commands, "env", "APT_CONFIG=" .. bin .. "/apt.conf",
        "DPKG_ADMINDIR=" .. bin .. "/apt/var/lib/dpkg", copy(), ...)
      return result, files.read(bin .. "/dpkg.log")
    end

    -- Of the build packages only libssl-dev is missing.
    local function install(installed, offered, commands)
      installed[#installed + 1] = { "libllhttp-dev", "1" }
      for name in pairs(asked_for()) do
        installed[#installed + 1] = name ~= "libssl-dev" and { name, "1" } or nil
      end
      machine(installed, offered)
      return set_up(commands or { id = "echo 0" })
    end

    local GROUPS = { "utilities", "nginx", "clickhouse", "prometheus" }
    local COMMON = "libjs-dygraphs nginx libnginx-mod-http-ndk libnginx-mod-stream lua-resty-core lua-resty-lrucache "
      .. "luajit libluajit-5.1-dev libluajit-5.1-2 prometheus libpcre3 libpcre2-8-0 "
    local OLDER = "node-llhttp luajit2 libluajit2-5.1-dev libluajit2-5.1-2 clickhouse-server clickhouse-common "
    -- NAME:OTHER is a package that depends on another.
    local ARCHIVES = {
      ["Debian 12"] = { offers = OLDER .. "libreadline8 libnginx-mod-http-lua:libpcre3",
        installs = "libreadline8 libpcre3",
        unpacks = "node-llhttp libjs-dygraphs nginx luajit2 clickhouse-server prometheus" },
      ["Debian 13"] = {
        offers = "node-llhttp libllhttp-dev libreadline8t64 promtool libnginx-mod-http-lua:libpcre2-8-0",
        installs = "libllhttp-dev libreadline8t64 libpcre2-8-0",
        unpacks = "libjs-dygraphs nginx luajit promtool" },
      ["Ubuntu 24.04"] = { offers = OLDER .. "libreadline8t64 promtool libnginx-mod-http-lua:libpcre2-8-0",
        installs = "libreadline8t64 libpcre2-8-0",
        unpacks = "node-llhttp libjs-dygraphs nginx luajit2 clickhouse-server promtool" },
    }

    -- A machine that has the packages whose names are the same everywhere, and those in `also_installed`.
    local function machine_with(offers, also_installed)
      local installed, offered = {}, {}
      for name in pairs(asked_for(table.unpack(GROUPS))) do
        installed[#installed + 1] = name ~= "libreadline8" and name ~= "libpcre3" and { name, "1" } or nil
      end
      for name in (also_installed or ""):gmatch("%S+") do
        installed[#installed + 1] = { name, "1" }
      end
      for name, dependency in offers:gmatch("([^ :]+):?(%S*)") do
        offered[#offered + 1] = { name, "1", dependency ~= "" and "Depends: " .. dependency .. " (>= 1)" or nil }
      end
      machine(installed, offered)
    end

    local function unpacked_by(result)
      assert.equal(0, result.code, result.stderr)
      local names = {}
      for name in result.stderr:gmatch("unpacking (%S+)") do
        names[#names + 1] = name
      end
      return table.concat(names, " ")
    end

    for release, archive in pairs(ARCHIVES) do
      it("chooses what an archive like that of " .. release .. " offers", function()
        machine_with(COMMON .. archive.offers)
        local result = set_up({ id = "echo 0" }, table.unpack(GROUPS))
        assert.equal(archive.unpacks, unpacked_by(result))
        assert.equal(archive.installs, result.stderr:match("installing ([^\n]*)"))
      end)

      it("makes the same choice for a user without sudo, with an archive like that of " .. release, function()
        machine_with(COMMON .. archive.offers)
        assert.equal(archive.installs, set_up({}, table.unpack(GROUPS)).stderr:match("%-%-no%-remove ([^\n]*)"))
        machine_with(COMMON .. archive.offers, archive.installs)
        assert.equal(archive.unpacks, unpacked_by(set_up({}, table.unpack(GROUPS))))
        local result = set_up({}, table.unpack(GROUPS))
        assert.equal("0", result.code .. result.stdout .. result.stderr)
        assert.equal("partial\n", program.run({ "ls", bin .. "/apt/var/lib/apt/lists" }).stdout)
      end)
    end

    it("notices that a library of an unpacked server has been removed", function()
      machine_with(COMMON .. ARCHIVES["Debian 12"].offers, "libpcre3")
      assert.equal(0, set_up({}, "nginx").code)
      machine_with("")
      assert.same({ libpcre3 = true }, printed(set_up({}, "nginx")))
    end)

    it("leaves llhttp and dygraphs to CMake if apt offers neither", function()
      machine_with("")
      local result = set_up({ id = "echo 0" })
      assert.equal("", unpacked_by(result))
      assert.matches("apt does not offer llhttp; install it from source", result.stderr, 1, true)
    end)

    local function dev(version)
      return { "libssl-dev", version, "Source: openssl\nDepends: libssl3 (= " .. version .. ")" }
    end

    local function library(version)
      return { "libssl3", version, "Source: openssl" }
    end

    it("fetches the package lists, and prints the missing packages with their number and size", function()
      local result, asked = install({}, { dev("1"), library("1") })
      assert.equal("setup: installing libssl-dev\n"
        .. "setup: with dependencies: 2 packages, 0.2 MB to download, 2.0 MB on disk\n", result.stderr)
      assert.equal(0, result.code)
      assert.matches("libssl-dev_1.deb", asked, 1, true)
    end)

    it("lets no package start or enable a service", function()
      local _, asked = install({}, { dev("1"), library("1") })
      assert.matches("--unpack", asked, 1, true)
      assert.not_matches("package scripts would run", asked, 1, true)
    end)

    it("fails rather than remove or replace a package", function()
      local result, asked = install({ { "other-ssl", "1" } }, { { "libssl-dev", "1", "Conflicts: other-ssl" } })
      assert.equal("", asked)
      assert.equal(1, result.code)
      assert.matches("other%-ssl.*cannot install libssl%-dev without removing a package", result.stderr)
    end)

    it("takes the older -dev package that matches the installed library", function()
      local result, asked = install({ library("1") }, { dev("1"), dev("2"), library("2") })
      assert.equal(0, result.code, result.stderr)
      assert.matches("libssl-dev_1.deb", asked, 1, true)
      assert.not_matches("libssl3", asked .. result.stderr, 1, true)
    end)

    it("announces an upgrade that it cannot avoid", function()
      local result, asked = install({ library("1") }, { dev("2"), library("2") })
      assert.equal(0, result.code, result.stderr)
      assert.matches("setup: upgrading libssl3, because", result.stderr, 1, true)
      assert.matches("libssl3_2.deb", asked, 1, true)
    end)

    it("goes through sudo where that needs no password", function()
      local result, asked = install({}, { dev("1"), library("1") }, { id = NOBODY, sudo = 'shift; exec "$@"' })
      assert.equal(0, result.code, result.stderr)
      assert.matches("libssl-dev_1.deb", asked, 1, true)
    end)
  end)

  -- Its packages have no files, except for a program in nginx and a library in LuaJIT's library package.
  local DOWNLOAD = [[
    [ "$1" = download ] || exit 99
    shift
    case $* in *libllhttp-dev) exit 100 ;; --print-uris*) exit 0 ;; esac
    for name; do
      rm -rf new && mkdir -p new/DEBIAN new/usr/sbin new/usr/lib/arch
      printf '%s\n' "Package: $name" 'Version: 1' 'Architecture: all' 'Maintainer: x' 'Description: x' \
        >new/DEBIAN/control
      case $name in
        nginx) install -m 755 /usr/bin/printenv new/usr/sbin/nginx ;;
        libluajit2-5.1-2) touch new/usr/lib/arch/libluajit-5.1.so.2 ;;
      esac
      dpkg-deb -Znone -b new "${name}_1_all.deb"
    done]]

  -- On Debian 12 without a system llhttp, where every other package is installed.
  local function unpack_with(id, download, ...)
    local query = "printf 'installed %s\\n'"
    for name in pairs(asked_for("--tests")) do
      query = query .. " " .. name
    end
    return run_with({ id = id, sudo = "exit 1", ["pkg-config"] = "exit 1", ["apt-get"] = download,
      ["dpkg-query"] = query, ["apt-cache"] = ":", npm = 'echo "$@" >' .. bin .. "/npm.log",
      micromamba = "exit 99" }, copy(), ...)
  end

  for place, id in pairs({ usr = "echo 0", ["home/.local"] = NOBODY }) do
    it("announces and unpacks below " .. place .. " what is not to be installed, once", function()
      local result = unpack_with(id, DOWNLOAD, "nginx")
      assert.equal(0, result.code, result.stderr)
      for _, name in ipairs({ "node-llhttp", "libjs-dygraphs", "nginx", "luajit" }) do
        local folder = ("%s/%s/src/zklua/%s"):format(bin, place, name)
        assert.matches(" in " .. folder .. "\n", result.stderr, 1, true)
        assert(io.open(folder .. "/DEBIAN/control")):close()
      end
      result = unpack_with(id, "exit 99", "nginx")
      assert.equal("0", result.code .. result.stdout .. result.stderr)
    end)
  end

  it("runs an unpacked program with the libraries that were unpacked with it", function()
    assert.equal(0, unpack_with(NOBODY, DOWNLOAD, "nginx").code)
    local root = bin .. "/home/.local/src/zklua/nginx"
    assert.equal(root .. "/usr/lib/arch\n",
      program.run({ root .. "/usr/sbin/nginx", "LD_LIBRARY_PATH" }, { env = { LD_LIBRARY_PATH = false } }).stdout)
  end)

  it("installs only a group's npm packages, keeps the others, and then does and says nothing", function()
    copy()
    write(bin .. "/tools/setup_apache", "#!/bin/sh\n")
    write(bin .. "/tools/setup_conda", "#!/bin/sh\n")
    assert.equal(0, unpack_with(NOBODY, DOWNLOAD, "browser").code)
    assert.matches("scripts axe%-core@%S+\n$", files.read(bin .. "/npm.log"))
    assert.equal(0, unpack_with(NOBODY, DOWNLOAD, "--tests").code)
    assert.matches(" axe%-core@.* eslint@", files.read(bin .. "/npm.log"))
    local result = unpack_with(NOBODY, "exit 99", "--tests")
    assert.equal("0", result.code .. result.stdout .. result.stderr)
  end)

  it("says what to do when it cannot be downloaded", function()
    local result = unpack_with(NOBODY, "echo no lists; exit 100")
    assert.equal(1, result.code)
    assert.truthy(result.stderr:find("check the network and apt's sources", 1, true), result.stderr)
  end)

  -- A copy of tools/setup_apache in an empty checkout. Its apt-get has one mirror, and notes the sources list.
  local function setup_apache_with(download)
    os.execute(("mkdir -p '%s/tools' && cp tools/setup_apache tools/unpack_debian tools/debian_mirrors '%s/tools'")
      :format(bin, bin))
    return run_with({ ["apt-get"] = ([[
      case $* in
        indextargets*) echo http://mirror.test/debian/ ;;
        *update) cat sources.list >>%s/lists ;;
        *) %s ;;
      esac]]):format(bin, download) }, bin .. "/tools/setup_apache")
  end

  local DOWNLOAD_APACHE = [[mkdir -p new/DEBIAN new/usr/share/java && touch new/usr/share/java/zookeeper.jar
    printf '%s\n' 'Package: zk' 'Version: 1' 'Architecture: all' 'Maintainer: x' 'Description: x' >new/DEBIAN/control
    dpkg-deb -b new libzookeeper-java_3.9.1-1_all.deb]]

  it("takes the Apache ZooKeeper 3.9 that apt offers if no source has Debian 13", function()
    local result = setup_apache_with(("case $* in *java/*) exit 100 ;; *-uris*) echo URI %s ;; *) %s ;; esac")
      :format("libzookeeper-java_3.9.1-1_all.deb", DOWNLOAD_APACHE))
    assert.equal(0, result.code, result.stderr)
    assert(io.open(bin .. "/build/apache/usr/share/java/zookeeper.jar")):close()
    assert.is_nil(io.open(bin .. "/build/apache-3.4"))
  end)

  it("unpacks Apache ZooKeeper 3.9 and 3.4 from this machine's mirror into the checkout, once", function()
    for _ = 1, 2 do
      local result = setup_apache_with(DOWNLOAD_APACHE)
      assert.equal(0, result.code, result.stderr)
    end
    assert(io.open(bin .. "/build/apache/usr/share/java/zookeeper.jar")):close()
    assert(io.open(bin .. "/build/apache-3.4/usr/share/java/zookeeper.jar")):close()
    local source = "deb %[signed%-by=%S+%] http://mirror.test/debian/ "
    assert.matches("^" .. source .. "trixie main\n" .. source .. "bullseye main\n$",
      files.read(bin .. "/lists"))
  end)

  it("names the way out when Apache ZooKeeper cannot be downloaded", function()
    local result = setup_apache_with("echo no network; exit 100")
    assert.equal(1, result.code)
    assert.matches("no network.*ZKLUA_SPECS_APACHE=3.8.0", result.stderr)
    assert.is_nil(io.open(bin .. "/build/apache"))
  end)

  it("shows what apt said when it fails", function()
    local result = setup_with({
      ["dpkg-query"] = NOTHING_INSTALLED, id = "echo 0", ["apt-get"] = "echo no network; exit 100",
    })
    assert.is_true(result.code ~= 0)
    assert.truthy(result.stderr:find("no network", 1, true))
  end)

  it("asks nobody where that is wanted", function()
    local result = program.run({ "tools/setup", "--tests" }, { env = {
      ZKLUA_OFFLINE = "1", PATH = "/nowhere:/bin", LD_PRELOAD = false,
    } })
    assert.equal(0, result.code, result.stderr)
  end)

  it("refuses other arguments", function()
    for _, argument in ipairs({ "--all", "ngnix", "", "busted utilities" }) do
      local result = setup_with({ ["apt-get"] = "exit 99" }, "busted", argument)
      assert.equal(2, result.code)
      assert.matches("unknown group or option '" .. argument .. "'; the groups are: busted ", result.stderr, 1, true)
    end
  end)
end)
