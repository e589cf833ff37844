"""Faults. Each takes the ensemble, its leader's id and the new member list; Ensemble.repair ends it."""
import asyncio
import signal

import members

STEPS_MAX, APACHE_STEPS_MAX = 32, 7  # the disk steps that a member takes for one reconfig


def any_voter(ensemble, new):
    return ensemble.random.choice(sorted({*members.voters(ensemble.members), *members.voters(new)}))


def cut(ensemble, pairs):
    ensemble.network.drop(pairs + [(other, one) for one, other in pairs])


def split(ensemble, side):
    cut(ensemble, [(one, other) for one in side for other in ensemble.servers if other not in side])


def any_follower(ensemble, leader):
    return ensemble.random.choice([number for number in members.voters(ensemble.members) if number != leader])


def at_disk_step(ensemble, number, action):
    """The server's disk hangs before a random step. Then action() is called, if the server gets that far."""
    def reached():
        ensemble.counts["disk steps interrupted"] += 1
        action()
    loop, server = asyncio.get_running_loop(), ensemble.servers[number]
    step = ensemble.random.randint(1, APACHE_STEPS_MAX if server.is_apache else STEPS_MAX)
    server.disk.hang_at_step(step, lambda: loop.call_soon_threadsafe(reached))


def kill_leader(ensemble, leader, new):
    ensemble.servers[leader].kill()


def kill_voter(ensemble, leader, new):
    ensemble.servers[any_voter(ensemble, new)].kill()


def kill_all(ensemble, leader, new):
    for server in ensemble.servers.values():
        server.signal(signal.SIGSTOP)  # so that all end at the same point
    for server in ensemble.servers.values():
        server.kill()


def stop_leader(ensemble, leader, new):
    ensemble.servers[leader].signal(signal.SIGSTOP)


def stop_voter(ensemble, leader, new):
    ensemble.servers[any_voter(ensemble, new)].signal(signal.SIGSTOP)


def isolate_leader(ensemble, leader, new):
    split(ensemble, [leader])


def deafen_leader(ensemble, leader, new):
    ensemble.network.drop((other, leader) for other in ensemble.servers if other != leader)


def split_old_from_new(ensemble, leader, new):
    split(ensemble, [number for number in ensemble.members if number == leader or number not in new])


def split_at_random(ensemble, leader, new):
    split(ensemble, ensemble.random.sample(list(ensemble.servers), len(ensemble.servers) // 2))


def cut_one_link(ensemble, leader, new):
    cut(ensemble, [(leader, any_follower(ensemble, leader))])


def leave_leader_one_link(ensemble, leader, new):
    bridge = any_follower(ensemble, leader)
    cut(ensemble, [(leader, other) for other in ensemble.servers if other not in (leader, bridge)])


def drop_random_links(ensemble, leader, new):
    """Each direction of a link fails separately."""
    ensemble.network.drop((one, other) for one in ensemble.servers for other in ensemble.servers
                          if one != other and ensemble.random.random() < 0.25)


def slow_leader_disk(ensemble, leader, new):
    ensemble.servers[leader].disk.slow(ensemble.random.uniform(0.02, 2))


def slow_all_disks(ensemble, leader, new):
    for server in ensemble.servers.values():
        server.disk.slow(0.002 * 100 ** ensemble.random.random())


def hang_leader_disk(ensemble, leader, new):
    ensemble.servers[leader].disk.hang()


def hang_voter_disk(ensemble, leader, new):
    ensemble.servers[any_voter(ensemble, new)].disk.hang()


def hang_voter_disk_at_step(ensemble, leader, new):
    at_disk_step(ensemble, any_voter(ensemble, new), lambda: None)


def kill_leader_at_step(ensemble, leader, new):
    at_disk_step(ensemble, leader, ensemble.servers[leader].kill)


def kill_each_at_step(ensemble, leader, new):
    """Each server crashes at a step of its own."""
    for number, server in ensemble.servers.items():
        at_disk_step(ensemble, number, server.kill)


def kill_all_at_step(ensemble, leader, new):
    at_disk_step(ensemble, any_voter(ensemble, new), lambda: kill_all(ensemble, leader, new))


# These are set up before the request is sent, and the others are injected after it.
AT_STEP = {hang_voter_disk_at_step, kill_leader_at_step, kill_each_at_step, kill_all_at_step}
WEIGHTS = {kill_leader: 3, kill_voter: 2, kill_all: 1, stop_leader: 2, stop_voter: 1, isolate_leader: 2,
           deafen_leader: 1, split_old_from_new: 2, split_at_random: 2, cut_one_link: 1, leave_leader_one_link: 2,
           drop_random_links: 2, slow_leader_disk: 2, slow_all_disks: 1, hang_leader_disk: 2, hang_voter_disk: 1,
           hang_voter_disk_at_step: 1, kill_leader_at_step: 2, kill_each_at_step: 2, kill_all_at_step: 2}


def matching(words):
    """The faults whose name contains one of the words."""
    return [fault for fault in WEIGHTS if any(word in fault.__name__ for word in words)]


def choose(random, allowed):
    return random.choices(allowed, [WEIGHTS[fault] for fault in allowed])[0]
