"""Faults. Each takes the ensemble, its leader's id and the new member list; Ensemble.repair ends it."""
import signal

import members


def any_voter(ensemble, new):
    return ensemble.random.choice(sorted({*members.voters(ensemble.members), *members.voters(new)}))


def split(ensemble, side):
    pairs = [(one, other) for one in side for other in ensemble.servers if other not in side]
    ensemble.network.drop(pairs + [(other, one) for one, other in pairs])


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


WEIGHTS = {kill_leader: 3, kill_voter: 2, kill_all: 1, stop_leader: 2, stop_voter: 1, isolate_leader: 2,
           deafen_leader: 1, split_old_from_new: 2, split_at_random: 2}


def choose(random):
    return random.choices(list(WEIGHTS), list(WEIGHTS.values()))[0]
