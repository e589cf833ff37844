"""A network namespace for each server. This process is the router between them, and reaches all of them."""
import socket
import subprocess


def host(number):
    return f"10.77.{number}.2"


def ip(*commands, prefix=()):
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)


def is_isolated():
    """Whether this process is in a new network namespace, where its routes and rules affect nothing else."""
    routes = subprocess.run(["ip", "route", "show", "table", "all"], capture_output=True, text=True, check=True)
    return routes.stdout == "" and "lo" in [name for _, name in socket.if_nameindex()]


class Network:
    def __init__(self, numbers):
        self.holders, self.rules = {}, []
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

    def drop(self, pairs):
        """Silently drops the packets from the first server of each pair to the second."""
        rules = [f"from {host(sender)} to {host(receiver)} blackhole" for sender, receiver in pairs]
        ip(*(f"rule add {rule}" for rule in rules))
        self.rules += rules

    def abort(self, number, peers):
        """Aborts a server's connections to the peers. Returns whether there were any, and the kernel can do that."""
        selection = " or ".join(f"dst {host(peer)}" for peer in peers)
        command = [*self.enter(number), "ss", "--kill", "--tcp", "--numeric", "--no-header", selection]
        return bool(subprocess.run(command, capture_output=True, check=True).stdout)

    def heal(self):
        if self.rules:
            ip(*(f"rule del {rule}" for rule in self.rules))
        self.rules = []
