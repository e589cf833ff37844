local check = dofile("tools/check_layers.lua")

--- A tree of files, thrown away behind the test.
local function tree(files)
  local root = os.tmpname()
  os.remove(root)
  for name, text in pairs(files) do
    local folder = root .. "/" .. name:gsub("/[^/]*$", "")
    assert(os.execute("mkdir -p " .. folder))
    local file = assert(io.open(root .. "/" .. name, "w"))
    file:write(text)
    file:close()
  end
  return root
end

local function run(files)
  local root = tree(files)
  local wrong, count = check.run(root)
  os.execute("rm -rf " .. root)
  return wrong, count
end

describe("the layers #once", function()
  -- The check `layers` of tests/jobs.lua runs this command on the repository.
  it("decide the exit status of the command, which also fails without a source file", function()
    for status, files in pairs({
      [true] = { { ["src/wire/a.c"] = '#include "wire/reader.h"' } },
      [false] = { { ["src/wire/a.c"] = '#include "server/server.h"' }, { ["src/README.md"] = "" } },
    }) do
      for _, one in ipairs(files) do
        local root = tree(one)
        local succeeded = os.execute(("lua5.4 tools/check_layers.lua %s >/dev/null"):format(root))
        os.execute("rm -rf " .. root)
        assert.equal(status, succeeded == true, (next(one)))
      end
    end
  end)

  for _, case in ipairs({
    -- C.
    { "a header of the own folder", "src/wire/a.c", '#include "wire/reader.h"' },
    { "a header beside the file", "src/wire/a.c", '#include "reader.h"' },
    { "a layer to the left", "src/client/a.c", '#include "zklua/wire.h"\n#include "base/map.h"' },
    { "the binding's cores", "src/lua/a.c", '#include "zklua/client.h"\n#include <stdlib.h>' },
    { "what a core may have from the system", "src/base/a.h", "#include <string.h>" },
    { "a driver's sockets", "src/uv/a.c", "#include <uv.h>\n#include <sys/socket.h>" },
    { "a layer to the right", "src/wire/a.c", 'int x;\n#include "zklua/client.h"',
      'src/wire/a.c:2: wire may not include from client ("zklua/client.h")' },
    { "the other core", "src/client/a.c", '#include "server/tree.h"',
      'src/client/a.c:1: client may not include from server ("server/tree.h")' },
    { "the binding in a core", "src/client/a.c", ' # include "lua/compat.h"',
      'src/client/a.c:1: client may not include from lua ("lua/compat.h")' },
    { "the tests' module in the program", "src/main/a.c", '#include "binding/testing.h"',
      'src/main/a.c:1: "binding/testing.h" is not in a known layer' },
    { "config in the server command", "src/main/server/a.c", '#include "main/config/a.h"\n#include "main/title.h"' },
    { "the supervisor in a module", "src/main/modules/a.c", '#include "main/supervisor/a.h"' },
    { "every folder of main in main.c", "src/main/main.c", '#include "main/modules/a.h"' },
    { "the server command in config", "src/main/config/a.c", '#include "main/server/a.h"',
      'src/main/config/a.c:1: main/config may not include from main/server ("main/server/a.h")' },
    { "config in the supervisor", "src/main/supervisor/a.c", '#include "main/config/a.h"',
      'src/main/supervisor/a.c:1: main/supervisor may not include from main/config ("main/config/a.h")' },
    { "a folder of main in a file that they share", "src/main/title.c", '#include "main/server/a.h"',
      'src/main/title.c:1: src/main/title.c may not include from main/server ("main/server/a.h")' },
    { "a relative path", "src/main/config/a.c", '#include "../server/a.h"',
      'src/main/config/a.c:1: "../server/a.h" does not name its layer: use the path relative to src' },
    { "an unknown folder in main", "src/main/misc/a.c", "", "src/main/misc/a.c:1: not in a known layer" },
    { "the election's header for roles", "src/ensemble/leader/a.c", '#include "ensemble/election/for_roles.h"' },
    { "the rest of the election in a role", "src/ensemble/learner/a.c", '#include "ensemble/election/a.h"',
      "src/ensemble/learner/a.c:1: a role may include only ensemble/election/for_roles.h of the election "
        .. '("ensemble/election/a.h")' },
    { "a role in the member", "src/ensemble/member.c", '#include "ensemble/learner/a.h"' },
    { "any folder of the ensemble in the driver", "src/uv/common/a.c", '#include "ensemble/state/a.h"' },
    { "the driver's state in its lowest folder", "src/uv/common/a.c", '#include "uv/host.h"' },
    { "the learner in the leader", "src/ensemble/leader/a.c", '#include "ensemble/learner/a.h"',
      'src/ensemble/leader/a.c:1: ensemble/leader may not include from ensemble/learner ("ensemble/learner/a.h")' },
    { "the member in a role", "src/ensemble/learner/a.h", '#include "ensemble/channels.h"',
      'src/ensemble/learner/a.h:1: ensemble/learner may not include from ensemble ("ensemble/channels.h")' },
    { "peers in the driver's disk", "src/uv/disk/a.c", '#include "uv/peers/a.h"',
      'src/uv/disk/a.c:1: uv/disk may not include from uv/peers ("uv/peers/a.h")' },
    { "an unknown folder in the ensemble", "src/ensemble/misc/a.c", "",
      "src/ensemble/misc/a.c:1: not in a known layer" },
    { "a public header that looks right", "src/include/zklua/base.h", '#include "zklua/wire.h"',
      'src/include/zklua/base.h:1: base may not include from wire ("zklua/wire.h")' },
    { "malloc in a core", "src/base/a.c", "#include <stdlib.h>",
      "src/base/a.c:1: a core may not include <stdlib.h>" },
    { "a clock in a core", "src/client/a.h", "#include <time.h>",
      "src/client/a.h:1: a core may not include <time.h>" },
    { "a folder that is no layer", "src/wire/a.c", '#include "misc/a.h"',
      'src/wire/a.c:1: "misc/a.h" is not in a known layer' },
    { "a file in no layer", "src/misc/a.c", "", "src/misc/a.c:1: not in a known layer" },

    -- Lua.
    { "the core in the library", "lua/zklua/client/path.lua", 'local core = require "zklua.core"' },
    { "luv in a scheduler", "lua/zklua/scheduler/uv.lua", 'local uv = require("luv")' },
    { "what stands on nothing in a scheduler", "lua/zklua/scheduler/uv.lua",
      'require "zklua.base.finalizer"' },
    { "the library in a recipe", "lua/zklua/recipes/lock.lua", "require 'zklua.contender.ephemeral'" },
    { "recipes in the face", "lua/zklua/init.lua", 'require "zklua.recipes.lock"' },
    { "the face in a script", "scripts/lock.lua", 'local zk = require "zklua"' },
    { "a comment", "lua/zklua/client/path.lua", '-- require "luv"\nlocal x = 1 -- require("luv")' },
    { "a long comment", "lua/zklua/client/path.lua", '--[==[ require "luv"\n]] ]==]' },
    { "a string", "lua/zklua/client/path.lua", "return 'require \"luv\"', [[require \"luv\"]]" },
    { "another word", "lua/zklua/client/path.lua", 'my_require "luv" requires("luv")' },
    { "luv in the library", "lua/zklua/task/task.lua", '\nlocal uv = require "luv"',
      'lua/zklua/task/task.lua:2: task may not require from outside ("luv")' },
    { "a scheduler in the library", "lua/zklua/task/task.lua", 'require("zklua.scheduler.uv")',
      'lua/zklua/task/task.lua:1: task may not require from scheduler ("zklua.scheduler.uv")' },
    { "a recipe in the library", "lua/zklua/session/session.lua", "require\n(\n'zklua.recipes.lock')",
      'lua/zklua/session/session.lua:3: session may not require from recipes ("zklua.recipes.lock")' },
    { "the library in a scheduler", "lua/zklua/scheduler/uv.lua", 'require "zklua.task.task"',
      'lua/zklua/scheduler/uv.lua:1: scheduler may not require from task ("zklua.task.task")' },
    { "a scheduler in a recipe", "lua/zklua/recipes/lock.lua", 'require "zklua.scheduler.uv"',
      'lua/zklua/recipes/lock.lua:1: '
        .. 'recipes may not require from scheduler ("zklua.scheduler.uv")' },
    { "the face in a recipe", "lua/zklua/recipes/lock.lua", '--[[x\ny]] require "zklua"',
      'lua/zklua/recipes/lock.lua:2: recipes may not require from face ("zklua")' },
    { "the executable's code in the library", "lua/zklua/facade.lua", 'require "zklua.cli.display.json"',
      'lua/zklua/facade.lua:1: face may not require from cli.display ("zklua.cli.display.json")' },
    { "the runner in the library", "lua/zklua/testing/test.lua", 'require "zklua.cli.runner.runner"',
      'lua/zklua/testing/test.lua:1: face may not require from cli.runner ("zklua.cli.runner.runner")' },
    { "the library in the runner", "lua/zklua/cli/runner/runner.lua", 'require "zklua.runtime"' },
    { "a recipe's parts in a layout", "lua/zklua/layouts/services.lua", 'require "zklua.contender.ephemeral"',
      'lua/zklua/layouts/services.lua:1: layouts may not require from contender ("zklua.contender.ephemeral")' },
    { "internals in a script", "scripts/lock.lua", 'require "zklua.session.driver"',
      'scripts/lock.lua:1: scripts may not require from session ("zklua.session.driver")' },
    { "behind a string that ends in a backslash", "lua/zklua/task/task.lua", 'x = "\\\\" require "luv"',
      'lua/zklua/task/task.lua:1: task may not require from outside ("luv")' },
  }) do
    it((case[4] and "refuse " or "allow ") .. case[1], function()
      local wrong, count = run({ [case[2]] = case[3] })
      assert.same({ case[4] }, wrong)
      assert.equal(1, count)
    end)
  end

  it("let the face name a scheduler, and the library not", function()
    local line = 'return require("zklua.scheduler.uv")'
    assert.same({}, (run({ ["lua/zklua/runtime.lua"] = line })))
    assert.equal(1, #(run({ ["lua/zklua/client/client.lua"] = line })))
  end)

  it("let nothing in the server call in a circle", function()
    local files = {
      ["src/server/a/one.c"] = "int zkl_one(int a,\n  int b)\n{\n  return zkl_two();\n}",
      ["src/server/b/two.c"] = "int zkl_two(void)\n{\n  return three();\n}",
      ["src/server/a/three.c"] = "/* zkl_one() */\nstatic int zkl_two(void)\n{\n}",
    }
    assert.same({}, (run(files)))
    files["src/server/a/three.c"] = "int zkl_three(void)\n{\n}"
    files["src/server/b/two.c"] = "int zkl_two(void)\n{\n  return zkl_three();\n}"
    assert.same({
      "src/server/a/one.c:1: call cycle: server/a -> server/b -> server/a",
    }, (run(files)))
    files["src/server/b/two.c"] = "int zkl_two(void)\n{\n  return zkl_one(1, 2);\n}"
    assert.equal("src/server/a/one.c:1: call cycle: "
      .. "server/a/one -> server/b/two -> server/a/one", (run(files))[1])
  end)

  for _, case in ipairs({
    { "a call", "a.c", "void zkl_one(void)\n{\n  zkl_member_status();\n}", true },
    { "a call in an inline function", "a.h", "static inline void zkl_one(void)\n{\n  zkl_member_status();\n}", true },
    { "a function pointer", "a.c", "static void (*const hook)(void) = zkl_member_status;", true },
    { "a struct with the name of a function", "a.c", "void zkl_one(struct zkl_member_status *status)\n{\n}" },
  }) do
    it((case[4] and "refuse " or "allow ") .. case[1] .. " from a role up to the member", function()
      local name = "src/ensemble/leader/" .. case[2]
      assert.same({ case[4] and name .. ":1: ensemble/leader may not call ensemble (zkl_member_status)" },
        (run({ [name] = case[3], ["src/ensemble/member.c"] = "void zkl_member_status(void)\n{\n}" })))
    end)
  end

  for _, head in ipairs({ "struct zkl_a *\n", "_Noreturn void ", "__attribute__((cold)) void " }) do
    it(("refuse a call up to a function that is declared as %q"):format(head), function()
      assert.same({ "src/ensemble/state/a.c:1: ensemble/state may not call ensemble (zkl_up)" }, (run({
        ["src/ensemble/state/a.c"] = "void zkl_a(void)\n{\n  zkl_up();\n}",
        ["src/ensemble/member.c"] = head .. "zkl_up(void)\n{\n}",
      })))
    end)
  end

  it("refuse a call cycle within one folder of the ensemble", function()
    assert.same({
      "src/ensemble/state/a.c:1: call cycle: ensemble/state/a -> ensemble/state/b -> ensemble/state/a",
    }, (run({
      ["src/ensemble/state/a.c"] = "struct zkl_a *zkl_a(void)\n{\n  zkl_b();\n}",
      ["src/ensemble/state/b.c"] = "void zkl_b(void)\n{\n  zkl_a();\n}",
    })))
  end)

  it("report all that is wrong, in the files' order", function()
    local wrong, count = run({
      ["src/wire/b.c"] = '#include "client/a.h"\n#include <stdio.h>',
      ["src/base/a.c"] = '#include "wire/a.h"',
      ["lua/zklua/task/task.lua"] = 'require "luv"',
      ["lua/library/zklua.lua"] = 'require "luv"',
    })
    assert.equal(3, count)
    assert.same({
      'src/base/a.c:1: base may not include from wire ("wire/a.h")',
      'src/wire/b.c:1: wire may not include from client ("client/a.h")',
      "src/wire/b.c:2: a core may not include <stdio.h>",
      'lua/zklua/task/task.lua:1: task may not require from outside ("luv")',
    }, wrong)
  end)
end)
