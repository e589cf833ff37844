"""Tests the disk faults with a real process."""
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from disk import Disk

# Syncs its log for each line of input, and replaces the file `list` in three steps if the line says so.
SERVER = """
import os, sys
log = os.open("log.1", os.O_WRONLY | os.O_CREAT)
for line in sys.stdin:
    os.fdatasync(log)
    if line == "replace\\n":
        file = os.open("list.tmp", os.O_WRONLY | os.O_CREAT)
        os.pwrite(file, b"new", 0)
        os.fsync(file)
        os.rename("list.tmp", "list")
    print("done", flush=True)
"""


class DiskTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder, self.disk = pathlib.Path(folder.name), Disk()
        self.server = self.disk.attach(lambda: subprocess.Popen(
            [sys.executable, "-B", "-c", SERVER], cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(self.server.communicate)
        self.addCleanup(self.server.kill)

    def send(self, line):
        self.server.stdin.write(line + b"\n")
        self.server.stdin.flush()

    def files(self):
        return {path.name: path.read_text() for path in self.folder.glob("list*")}

    def hang_at(self, step):
        hangs = threading.Event()
        self.disk.hang_at_step(step, hangs.set)
        self.send(b"replace")
        self.assertTrue(hangs.wait(60))

    def test_slow_disk_delays_a_sync(self):
        self.send(b"sync")
        self.server.stdout.readline()
        self.disk.slow(0.3)
        began = time.monotonic()
        self.send(b"sync")
        self.assertEqual(b"done\n", self.server.stdout.readline())
        self.assertGreaterEqual(time.monotonic() - began, 0.3)

    def test_hung_call_continues_when_the_disk_heals(self):
        self.hang_at(3)
        time.sleep(0.1)
        self.assertEqual({"list.tmp": "new"}, self.files())
        self.disk.heal()
        self.assertEqual(b"done\n", self.server.stdout.readline())
        self.assertEqual({"list": "new"}, self.files())

    def test_crash_prevents_the_step_and_the_log_is_no_step(self):
        self.hang_at(1)
        self.server.kill()
        self.server.wait()
        self.disk.heal()
        self.assertEqual({"list.tmp": ""}, self.files())


if __name__ == "__main__":
    unittest.main()
