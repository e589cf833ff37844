"""A network namespace for each server. This process is the router between them, and reaches all of them."""
import asyncio
import math
import socket
import struct
import subprocess
import time

ETH_P_ALL, QUORUM_PORT, ELECTION_PORT, LEADER_PING = 3, 2888, 3888, 5


def host(number):
    return f"10.77.{number}.2"


def ip(*commands, prefix=()):
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)


def is_isolated():
    """Whether this process is in a new network namespace, where its routes and rules affect nothing else."""
    routes = subprocess.run(["ip", "route", "show", "table", "all"], capture_output=True, text=True, check=True)
    return routes.stdout == "" and "lo" in [name for _, name in socket.if_nameindex()]


def is_leader_ping(packet):
    """Whether an IP packet begins with a ping from a leader's quorum port."""
    if packet[0] >> 4 != 4 or packet[9] != socket.IPPROTO_TCP:
        return False
    segment = packet[4 * (packet[0] & 15):]
    port, words = struct.unpack_from(">H10xB", segment)
    return port == QUORUM_PORT and segment.startswith(struct.pack(">i", LEADER_PING), 4 * (words >> 4))


class Network:
    def __init__(self, numbers):
        self.holders, self.changes = {}, []
        ip("link set lo up")
        with open("/proc/sys/net/ipv4/ip_forward", "w") as file:
            file.write("1")
        for number in numbers:
            # It keeps the namespace until its input closes.
            holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            holder.stdout.readline()
            self.holders[number] = holder
            link, router = f"veth{number}", f"10.77.{number}.1"
            ip(f"link add {link} type veth peer name eth0 netns {holder.pid}",
               f"addr add {router}/24 dev {link}", f"link set {link} up")
            ip("link set lo up", f"addr add {host(number)}/24 dev eth0", "link set eth0 up",
               f"route add 10.77.0.0/16 via {router}", prefix=self.enter(number))

    def enter(self, number):
        """The prefix of a command that runs in a server's namespace."""
        return ["nsenter", f"--net=/proc/{self.holders[number].pid}/ns/net"]

    def add(self, kind, entries, prefix=()):
        """Adds rules or routes, until heal()."""
        ip(*(f"{kind} add {entry}" for entry in entries), prefix=prefix)
        self.changes.append((kind, entries, prefix))

    def drop(self, pairs, selector=""):
        """Silently drops the packets from the first server of each pair to the second."""
        self.add("rule", [f"from {host(one)} to {host(other)} {selector} blackhole" for one, other in pairs])

    def reject(self, numbers, peers):
        """Makes the servers' attempts to connect to the peers fail immediately."""
        for number in numbers:
            self.add("route", [f"unreachable {host(peer)}" for peer in peers], self.enter(number))

    def block_port(self, number, peers, port, resets):
        """Drops the packets of one port between a server and its peers, whichever of them listens. With `resets`, the
        connections are also aborted, and new ones fail immediately."""
        pairs = [pair for peer in peers for pair in ((number, peer), (peer, number))]
        for end in "sport", "dport":
            self.drop(pairs, f"ipproto tcp {end} {port}")
        for one, others in [(number, peers), *((peer, [number]) for peer in peers)] if resets else ():
            self.add("rule", [f"to {host(other)} ipproto tcp dport {port} unreachable" for other in others],
                     self.enter(one))
            self.abort(one, others, f"and ( sport = {port} or dport = {port} )")

    async def next_ping(self, number, seconds):
        """Waits up to `seconds` for a leader's ping on a server's link. Returns its time, or -inf."""
        async def listen():
            while not is_leader_ping(await asyncio.get_running_loop().sock_recv(link, 256)):
                pass
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as link:
            link.bind((f"veth{number}", ETH_P_ALL))
            link.setblocking(False)
            try:
                await asyncio.wait_for(listen(), seconds)
            except asyncio.TimeoutError:
                return -math.inf
            return time.monotonic()

    def abort(self, number, peers, condition=""):
        """Aborts a server's connections to the peers. Returns whether there were any, and the kernel can do that."""
        selection = "( " + " or ".join(f"dst {host(peer)}" for peer in peers) + " ) " + condition
        command = [*self.enter(number), "ss", "--kill", "--tcp", "--numeric", "--no-header", selection]
        return bool(subprocess.run(command, capture_output=True, check=True).stdout)

    def heal(self):
        for kind, entries, prefix in self.changes:
            ip(*(f"{kind} del {entry}" for entry in entries), prefix=prefix)
        self.changes = []
