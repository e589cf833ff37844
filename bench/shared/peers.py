"""The servers that are measured, each in a process of its own on loopback with its data in a
directory that goes with it, and what all comparisons share: rounds, medians, tables."""
import collections
import concurrent.futures
import ctypes
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
SAVE_TIMEOUT_S = 120
START_TIMEOUT_S = 120
CURATOR_CLASS_PATH = ":".join("/usr/share/java/%s.jar" % name for name in (
    "slf4j-api slf4j-nop guava netty-all curator-client curator-framework curator-recipes zookeeper-jute zookeeper"
).split())


def unpacked(name: str) -> str:
    """The prefix of the paths of a program that tools/setup unpacks, or "" to select the installed program."""
    folders = [os.path.expanduser(folder + name) for folder in ("/usr/local/src/zklua/", "~/.local/src/zklua/")]
    return next(filter(os.path.isdir, folders), "")


# The benchmarks and their child processes start these programs by name.
os.environ["PATH"] = "".join(root + "/usr/bin:" for root in map(unpacked, ("luajit", "redis", "etcd")) if root) \
    + os.environ["PATH"]


def die_with_parent():
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)


def parse(line):
    return {name: float(value) for name, value in
            (pair.split("=") for pair in line.split())}


def run(command, environment=None):
    """What a program of ours prints; ends with its complaint when it fails."""
    command = [str(word) for word in command]
    result = subprocess.run(command, env=environment, capture_output=True, text=True,
                            timeout=600, preexec_fn=die_with_parent)
    if result.returncode != 0:
        sys.exit("%s failed:\n%s" % (" ".join(command), result.stderr))
    return result.stdout


def alternate(names, rounds, measure):
    """Runs measure(name) for each name in each round, the first one another each time; medians
    of every figure by name."""
    results = {name: [] for name in names}
    for number in range(rounds):
        turn = number % len(names)
        for name in names[turn:] + names[:turn]:
            results[name].append(measure(name))
    return {name: {figure: statistics.median(one[figure] for one in all_rounds)
                   for figure in all_rounds[0]}
            for name, all_rounds in results.items()}


RECENT_PORTS = collections.deque(maxlen=100)


def free_port():
    """The kernel may offer a port again that no server has bound yet."""
    while True:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            port = probe.getsockname()[1]
        if port not in RECENT_PORTS:
            RECENT_PORTS.append(port)
            return port


def print_table(title, header, rows):
    print("\n### %s\n" % title)
    print("| %s |" % " | ".join(header))
    print("|%s" % ("---|" * len(header)))
    for row in rows:
        print("| %s |" % " | ".join(str(cell) for cell in row))
    sys.stdout.flush()


def cpu_s_of(pid: int) -> float:
    """The CPU time of a process, including its threads that have ended, in steps of 10 ms."""
    fields = pathlib.Path("/proc/%d/stat" % pid).read_text().rsplit(")", 1)[1]
    user, system = fields.split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


class Server:
    """What the servers below have in common. They say `command()`."""
    protocol = "zookeeper"

    def __init__(self, build, parent=None):
        self.build = pathlib.Path(build).resolve()
        self.directory = tempfile.mkdtemp(prefix="zklua-bench-", dir=parent)
        self.process = None
        self.port = free_port()
        self.prepare()

    def prepare(self):
        pass

    def start(self, wanted="/"):
        """Runs the server until it tells that `wanted` is there; the seconds that took."""
        reader, writer = os.pipe()
        first = [str(self.build / "bench" / "first"), self.protocol, str(self.port), wanted,
                 str(writer)]
        with open(self.directory + "/log", "ab") as log:
            self.process = subprocess.Popen(first + self.command(), stdout=log, stderr=log,
                                            stdin=subprocess.DEVNULL, cwd=self.directory,
                                            pass_fds=[writer])
        os.close(writer)
        with open(reader) as answer:
            took_ms = answer.read()
        if not took_ms:
            self.stop_process(signal.SIGKILL)
            sys.exit("%s does not start:\n%s" % (" ".join(self.command()), self.log()[-2000:]))
        return float(took_ms) / 1000

    def start_untimed(self) -> None:
        """Runs the server until it has a `mode`."""
        with open(self.directory + "/log", "ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                            cwd=self.directory)
        deadline = time.monotonic() + START_TIMEOUT_S
        while not self.mode():
            if self.process.poll() is not None or time.monotonic() > deadline:
                sys.exit("%s does not start:\n%s" % (" ".join(self.command()), self.log()[-2000:]))
            time.sleep(0.05)

    def log(self):
        return pathlib.Path(self.directory, "log").read_text(errors="replace")

    def rss_kb(self, field="VmRSS"):
        status = pathlib.Path("/proc/%d/status" % self.process.pid).read_text()
        return int(re.search(field + r":\s*(\d+)", status).group(1))

    def peak_kb(self) -> int:
        """The most resident memory since the start, or since `reset_peak`."""
        return self.rss_kb("VmHWM")

    def reset_peak(self) -> None:
        pathlib.Path("/proc/%d/clear_refs" % self.process.pid).write_text("5")

    def main_thread_cpu_s(self) -> float:
        return int(pathlib.Path("/proc/%d/schedstat" % self.process.pid).read_text().split()[0]) / 1e9

    def data_kb(self):
        """Memory in use, for differences: what a node or a session costs."""
        return self.rss_kb()

    def cpu_s(self):
        return cpu_s_of(self.process.pid)

    def stop_process(self, number=signal.SIGTERM):
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(number)
            try:
                self.process.wait(60)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()

    def restart(self, wanted="/"):
        self.stop_process()
        return self.start(wanted)

    def stop(self):
        self.stop_process(signal.SIGKILL)
        shutil.rmtree(self.directory, ignore_errors=True)

    def snapshot(self):
        """The newest snapshot's file, or None."""
        files = [file for file in pathlib.Path(self.directory).glob(self.snapshots)
                 if file.stat().st_size > 0]
        return max(files, key=lambda file: file.stat().st_mtime_ns, default=None)


class ZooKeeper(Server):
    """One that reads zoo.cfg."""
    snapshots = "data/version-2/snapshot.*"
    unfinished = "data/version-2/.zklua-tmp-snapshot.*"
    membership = ""  # lines of zoo.cfg
    host = "127.0.0.1"  # `start` works only with this one
    is_timed = True  # if not, `start` only waits until the server serves, and needs no build with ZKLUA_BENCH

    def __init__(self, build, parent=None, snap_count=100000000):
        self.snap_count = snap_count
        super().__init__(build, parent)

    def start(self, wanted: str = "/") -> float | None:
        if self.is_timed:
            return super().start(wanted)
        return self.start_untimed()

    def prepare(self):
        self.configuration = self.directory + "/zoo.cfg"
        os.makedirs(self.directory + "/data", exist_ok=True)
        pathlib.Path(self.configuration).write_text(
            "dataDir=%s/data\nclientPort=%d\nclientPortAddress=%s\ntickTime=2000\n"
            "maxSessionTimeout=600000\nmaxClientCnxns=0\nadmin.enableServer=false\n"
            "4lw.commands.whitelist=*\nsnapCount=%d\n%s"
            % (self.directory, self.port, self.host, self.snap_count, self.membership))

    def join(self, number, lines):
        """From its next start on it is a member: the one of `lines` with this number."""
        self.membership = lines
        pathlib.Path(self.directory, "data", "myid").write_text("%d\n" % number)
        self.prepare()

    def mode(self):
        """leader, follower, observer, standalone; None while it does not serve."""
        return self.status(r"Mode: (\S+)")

    def epoch(self):
        """Each new leader increases it. None while the server does not serve."""
        zxid = self.status(r"Zxid: 0x(\w+)")
        return zxid and int(zxid, 16) >> 32

    def version(self):
        return self.status(r"version: ([\d.]+)")

    def status(self, pattern, word=b"srvr"):
        """The group of `pattern` in the reply to a four-letter word, or None."""
        try:
            with socket.create_connection((self.host, self.port), 2) as connection:
                connection.sendall(word)
                with connection.makefile() as answer:
                    found = re.search(pattern, answer.read())
            return found and found.group(1)
        except OSError:
            return None

    def make_snapshot(self, load):
        """Lets the server take one by its own rule, count of transactions, since neither has a
        command for it. `load` makes some. Gives the file."""
        before = self.snapshot()
        self.restart_counting(1000)
        load()
        deadline = time.monotonic() + 120
        while self.snapshot() == before or self.is_growing(self.snapshot()):
            if time.monotonic() > deadline:
                sys.exit("no snapshot:\n" + self.log()[-2000:])
        return self.snapshot()

    def restart_counting(self, snap_count, wanted="/"):
        """A snapshot is due after so many transactions, or half of them. The seconds that took."""
        self.snap_count = snap_count
        self.prepare()
        took_s = self.restart(wanted)
        self.snap_count = 100000000
        self.prepare()
        return took_s

    def watch_snapshot(self):
        """Waits for one that the server takes by itself; from when to when, monotonic."""
        before = self.snapshot()
        deadline = time.monotonic() + SAVE_TIMEOUT_S
        begun = None
        while True:
            now = time.monotonic()
            if now > deadline:
                sys.exit("no snapshot:\n" + self.log()[-2000:])
            begins = self.snapshot() != before or any(
                pathlib.Path(self.directory).glob(self.unfinished))
            begun = begun or begins and now
            if self.snapshot() != before and not self.is_growing(self.snapshot()):
                return begun, now
            time.sleep(0.005)

    @staticmethod
    def is_growing(file):
        size = file.stat().st_size
        time.sleep(0.5)
        return file.stat().st_size != size


def apache_class_path():
    """The build that tools/setup_apache unpacks. Its manifest names the system's older jute, so
    its own comes first."""
    jars = [ROOT / "build/apache/usr/share/java" / name for name in ("zookeeper-jute.jar", "zookeeper.jar")]
    if not all(jar.exists() for jar in jars):
        sys.exit("Apache ZooKeeper 3.9 is not in build/apache: run tools/setup --bench")
    return ":".join(map(str, jars))


class Apache(ZooKeeper):
    """forceSync=no keeps the log but does not wait for the disk."""

    def __init__(self, build, parent=None, force_sync=True, heap_mb=512, **options):
        self.force_sync = force_sync
        self.heap_mb = heap_mb
        super().__init__(build, parent, **options)

    def command(self):
        return ["java", "-cp", apache_class_path(), "-Xms%dm" % min(512, self.heap_mb),
                "-Xmx%dm" % self.heap_mb,
                "-Dzookeeper.forceSync=" + ("yes" if self.force_sync else "no"),
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.configuration]

    def data_kb(self):
        """The live heap after a full collection. A JVM's resident memory follows its heap settings."""
        histogram = run(["jcmd", self.process.pid, "GC.class_histogram"])
        return int(re.search(r"^Total +\d+ +(\d+)", histogram, re.MULTILINE).group(1)) / 1024


class Zklua(ZooKeeper):
    """`executable` replaces the zklua of the build directory."""

    def __init__(self, build, parent=None, executable=None, **options):
        super().__init__(build, parent, **options)
        self.executable = executable or self.build / "zklua"

    def command(self):
        return [str(self.executable), "server", self.configuration]


class InMemory(Server):
    def command(self):
        return [str(self.build / "zklua"), "server", "--memory", "--port", str(self.port)]


def start_ensemble(members, observers=(), settings=""):
    """Makes one ensemble of servers of any kind and waits until each serves. `settings` are lines of zoo.cfg."""
    lines = "initLimit=10\nsyncLimit=5\n" + settings
    for number, member in enumerate([*members, *observers], 1):
        lines += "server.%d=127.0.0.1:%d:%d%s\n" % (number, free_port(), free_port(),
                                                   ":observer" if member in observers else "")
    for number, member in enumerate([*members, *observers], 1):
        member.join(number, lines + ("peerType=observer\n" if member in observers else ""))
    with concurrent.futures.ThreadPoolExecutor(len(members) + len(observers)) as pool:
        list(pool.map(lambda member: member.start(), [*members, *observers]))


class Redis(Server):
    """durable: a write is answered when it is on the disk, as ZooKeeper does."""
    protocol = "redis"
    snapshots = "dump.rdb"

    def __init__(self, build, parent=None, durable=True):
        self.durable = durable
        super().__init__(build, parent)

    def command(self):
        return ["redis-server", "--bind", "127.0.0.1", "--port", str(self.port), "--dir",
                self.directory, "--save", "", "--maxclients", "12000", "--appendonly",
                "yes" if self.durable else "no", "--appendfsync", "always"]

    def make_snapshot(self, load):
        with socket.create_connection(("127.0.0.1", self.port), SAVE_TIMEOUT_S) as connection:
            connection.sendall(b"SAVE\r\n")
            if not connection.recv(100).startswith(b"+OK"):
                sys.exit("redis cannot save")
        return self.snapshot()


class Etcd(Server):
    """A member of an etcd cluster with default settings. It listens only on `host`."""
    protocol = "etcd"
    host = "127.0.0.1"

    def __init__(self, build, parent, executable):
        self.executable = executable
        super().__init__(build, parent)

    def join(self, number, hosts, peer_port=2380):
        self.number = number
        self.urls = {member: "http://%s:%d" % (host, peer_port) for member, host in hosts.items()}

    def start(self) -> None:
        """Runs it as a cluster of one. hosts.py starts larger ones."""
        self.join(1, {1: self.host}, free_port())
        self.start_untimed()

    def command(self):
        peer, client = self.urls[self.number], "http://%s:%d" % (self.host, self.port)
        # Without the environment, in which ETCD_* would change settings and HTTP_PROXY would divert the members.
        return ["env", "-i", self.executable, "--name", str(self.number), "--data-dir", self.directory + "/data",
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--initial-cluster", ",".join("%d=%s" % pair for pair in self.urls.items())]

    def status(self):
        connection = http.client.HTTPConnection(self.host, self.port, timeout=2)
        try:
            connection.request("POST", "/v3/maintenance/status", "{}")
            return json.load(connection.getresponse())
        except (OSError, ValueError, http.client.HTTPException):
            return {}
        finally:
            connection.close()

    def mode(self):
        status = self.status()
        if "leader" not in status:
            return None
        return "leader" if status["leader"] == status["header"]["member_id"] else "follower"

    def epoch(self):
        """The Raft term. Each election increases it, even one that fails."""
        term = self.status().get("raftTerm")
        return term and int(term)

    def version(self):
        return self.status().get("version")


def written_in_s(file):
    """From a file's birth to its last change: how long it took to write."""
    born, changed = run(["stat", "-c", "%.W %.Y", file]).split()
    return float(changed) - float(born)
