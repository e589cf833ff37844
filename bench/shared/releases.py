"""The builds of zklua that a benchmark compares: this checkout, and the last release."""
import dataclasses
import pathlib
import re
import subprocess
import sys

from peers import ROOT, run


@dataclasses.dataclass(frozen=True)
class Release:
    name: str
    source: pathlib.Path

    @property
    def build(self) -> pathlib.Path:
        return self.source / "build" / "release"

    @property
    def executable(self) -> pathlib.Path:
        return self.build / "zklua"


CURRENT = Release("zklua", ROOT)
BASELINE_HELP = ("also measure another build: the last version of tests/package/releases/list.lua, which is built "
                 "from the git history, or the directory of a source tree that has build/release; may be repeated")
CLIENT_HELP = ("zklua (this checkout), kazoo, curator, the last release's version, or the path of a zklua executable; "
               "may be repeated (default: the first three)")


def baseline(text: str) -> Release:
    """The release that a --baseline option names. It is built if necessary."""
    listed = (ROOT / "tests" / "package" / "releases" / "list.lua").read_text()
    version, commit = re.findall(r'version = "([^"]+)", commit = "(\w+)"', listed)[-1]
    if text == version:
        return Release(text, build_commit(commit))
    source = pathlib.Path(text).resolve()
    release = Release(source.name, source)
    if not release.executable.is_file():
        sys.exit("--baseline %s: expected %s, or a directory with build/release/zklua" % (text, version))
    return release


def executable(client: str) -> pathlib.Path:
    """The zklua that a --client option names."""
    if client != "zklua" and pathlib.Path(client).is_file():
        return pathlib.Path(client).resolve()
    return (CURRENT if client == "zklua" else baseline(client)).executable


def build_commit(commit: str) -> pathlib.Path:
    """Builds with optimization and benchmarks, apart from the copy that the tests use."""
    source: pathlib.Path = ROOT / "build" / "baselines" / commit
    if not (source / "built").exists():
        print("building %s in %s" % (commit, source), file=sys.stderr)
        source.mkdir(parents=True, exist_ok=True)
        run(["git", "-C", ROOT, "archive", "--output", source / "source.tar", commit])
        run(["tar", "-C", source, "-xf", source / "source.tar"])
        build(source)
        (source / "built").touch()
    return source


def build(source: pathlib.Path) -> None:
    for command in (["cmake", "--preset", "release", "-DZKLUA_BENCH=ON"], ["cmake", "--build", "--preset", "release"]):
        done = subprocess.run(command, cwd=source, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode != 0:
            sys.exit("%s failed in %s:\n%s" % (" ".join(command), source, done.stdout[-4000:]))
