"""One server process, zklua's or Apache's, with its files."""
import base64
import hashlib
import os
import re
import shutil
import signal
import subprocess

import members
from client import PORT
from disk import Disk

SUPERUSER = "super:membership"
SYNC_LIMIT, INIT_LIMIT = 5, 20
SESSION_MAX_MS = 60000
APACHE_JARS, APACHE_3_4_JAR = "build/apache/usr/share/java", "build/apache-3.4/usr/share/java/zookeeper.jar"


def apache_class_path():
    return os.environ.get("ZKLUA_SPECS_APACHE") or ":".join(
        f"{os.path.realpath(APACHE_JARS)}/{name}.jar" for name in ("zookeeper-jute", "zookeeper"))


def apache_command(impatient, is_3_4=False):
    # By default, a server that has been partitioned repeats its vote only once a minute.
    election = ["-Dzookeeper.fastleader.maxNotificationInterval=500"] if impatient else []
    jars = f"{os.path.realpath(APACHE_3_4_JAR)}:/usr/share/java/slf4j-api.jar" if is_3_4 else apache_class_path()
    return ["java", "-cp", jars + ":/usr/share/java/slf4j-simple.jar", "-Xmx256m", "-XX:+UseSerialGC",
            "-XX:-UsePerfData", "-XX:TieredStopAtLevel=1", "-Djava.net.preferIPv4Stack=true",
            "-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
            "-Dzookeeper.jmx.log4j.disable=true", *election, "org.apache.zookeeper.server.quorum.QuorumPeerMain"]


class Server:
    def __init__(self, number, is_apache, command, folder, tick_ms, has_faults, is_old=False):
        self.number, self.is_apache, self.command, self.tick_ms = number, is_apache, command, tick_ms
        self.folder, self.log = folder / str(number), folder / f"{number}.log"
        self.process, self.disk, self.has_faults, self.is_old = None, Disk(), has_faults, is_old

    def erase(self):
        shutil.rmtree(self.folder, ignore_errors=True)

    def configure(self, listed):
        """Writes the configuration of a new or joining server. Its data stays."""
        data = self.folder / "data"
        data.mkdir(parents=True, exist_ok=True)
        (data / "myid").write_text(f"{self.number}\n")
        for old in self.folder.glob("zoo.cfg*"):
            old.unlink()
        digest = base64.b64encode(hashlib.sha1(SUPERUSER.encode()).digest()).decode()
        settings = {
            "dataDir": data, **self.list_members(listed), "maxSessionTimeout": SESSION_MAX_MS,
            "tickTime": self.tick_ms, "initLimit": INIT_LIMIT, "syncLimit": SYNC_LIMIT,
            "maxClientCnxns": 0, "snapCount": 5000, "preAllocSize": 1024, "admin.enableServer": "false",
            "4lw.commands.whitelist": "*", "DigestAuthenticationProvider.superDigest": f"super:{digest}",
        }
        (self.folder / "zoo.cfg").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))

    def list_members(self, listed):
        """Writes the dynamic configuration. Returns the settings that name it."""
        dynamic = self.folder / "zoo.cfg.dynamic"
        dynamic.write_text("\n".join(members.lines(listed)) + "\n")
        return {"dynamicConfigFile": dynamic, "reconfigEnabled": "true", "standaloneEnabled": "false"}

    def repair_epoch(self):
        """Apache ZooKeeper 3.9.3 logs a new leader's transactions before it stores their epoch, and does not start
        after a crash in between. Stores the epoch that its last error names, and returns whether there was one."""
        with open(self.log, "rb") as log:
            log.seek(max(0, os.path.getsize(self.log) - 4000))
            zxids = re.findall(rb"is older than the last zxid, (\d+)", log.read())
        if zxids:
            (self.folder / "data/version-2/currentEpoch").write_text(str(int(zxids[-1]) >> 32))
        return bool(zxids)

    def lists_itself(self):
        """Whether it can start from its files. A removed server cannot."""
        static = self.folder / "zoo.cfg"
        if not static.exists():
            return False
        with open(self.folder / re.search(r"dynamicConfigFile=(.*)", static.read_text())[1]) as dynamic:
            return f"server.{self.number}=" in dynamic.read()

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def start(self):
        def spawn():
            with open(self.log, "ab") as log:
                return subprocess.Popen([*self.command, self.folder / "zoo.cfg"], stdin=subprocess.DEVNULL,
                                        stdout=log, stderr=log, cwd=self.folder, start_new_session=True)
        self.process = self.disk.attach(spawn) if self.has_faults else spawn()

    def signal(self, number):
        if self.runs():
            self.process.send_signal(number)

    def kill(self):
        """Has no effect on a process that has exited by itself, so that its status is still seen."""
        if self.runs():
            self.signal(signal.SIGKILL)
            self.process.wait()
            self.process = None


class StaticServer(Server):
    """A member of an ensemble without reconfig, which Apache ZooKeeper 3.4 lacks."""

    def list_members(self, listed):
        lines = dict(line.split(";")[0].split("=") for line in members.lines(listed))
        return {**lines, "clientPort": PORT, "peerType": "participant" if listed[self.number].votes else "observer"}

    def lists_itself(self):
        return (self.folder / "zoo.cfg").exists()
