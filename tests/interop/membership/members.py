"""Member lists, and random changes of them."""
import re
from typing import NamedTuple

from client import PORT
from network import host

VOTERS_MAX = 5


class Member(NamedTuple):
    votes: bool = True
    port: int = 2888  # the quorum port; the election port is 1000 higher


def line(number, member):
    role = "participant" if member.votes else "observer"
    return f"server.{number}={host(number)}:{member.port}:{member.port + 1000}:{role};{host(number)}:{PORT}"


def lines(members):
    return [line(number, member) for number, member in sorted(members.items())]


def parse(text):
    """Returns the members by id, and the version, of the text of /zookeeper/config."""
    members = {int(number): Member(role == "participant", int(port))
               for number, port, role in re.findall(r"server\.(\d+)=[\d.]+:(\d+):\d+:(\w+)", text)}
    return members, int(re.search(r"version=(\w+)", text)[1], 16)


def voters(members):
    return [number for number, member in members.items() if member.votes]


def without(members, number):
    return {other: member for other, member in members.items() if other != number}


def candidates(random, old, leader, spare):
    """Yields each kind of change that the list allows, with its result."""
    followers = [number for number in voters(old) if number != leader]
    observers = [number for number in old if not old[number].votes]
    follower, anyone = random.choice(followers), random.choice(list(old))
    yield "remove a follower", without(old, follower)
    yield "remove the leader", without(old, leader)
    yield "demote a follower", {**old, follower: old[follower]._replace(votes=False)}
    if leader in old:
        yield "demote the leader", {**old, leader: old[leader]._replace(votes=False)}
    yield "change ports", {**old, anyone: old[anyone]._replace(port=old[anyone].port ^ 1)}
    if observers:
        observer = random.choice(observers)
        yield "promote an observer", {**old, observer: old[observer]._replace(votes=True)}
        yield "remove an observer", without(old, observer)
    if spare:
        joiner = random.choice(spare)
        yield "add a voter", {**old, joiner: Member()}
        yield "add an observer", {**old, joiner: Member(votes=False)}
        yield "replace a follower", {**without(old, follower), joiner: Member()}
    yield "replace every voter", {number: Member() for number in spare}
    pool = [*old, *spare]
    chosen = random.sample(pool, random.randint(3, len(pool)))
    yield "any list", {number: old.get(number, Member()) for number in chosen}


def choose(random, old, leader, pool):
    """Returns the kind of a random change, and the new list."""
    spare = [number for number in pool if number not in old]
    possible = [(kind, new) for kind, new in candidates(random, old, leader, spare)
                if new != old and 2 <= len(voters(new)) <= VOTERS_MAX]
    # Two voters tolerate no fault, so they are rare.
    return random.choices(possible, [1 if len(voters(new)) == 2 else 3 for _, new in possible])[0]


def request(old, new, bulk):
    """Returns the fields joining, leaving and members of a reconfig request."""
    if bulk:
        return None, None, ",".join(lines(new))
    joining = lines({number: member for number, member in new.items() if old.get(number) != member})
    return ",".join(joining) or None, ",".join(str(number) for number in old if number not in new) or None, None
