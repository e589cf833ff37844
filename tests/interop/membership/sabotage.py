"""Operator mistakes that break the guarantees on purpose, to show that the checks can fail."""
import asyncio
import shutil

import members


async def rollback(ensemble):
    """Restores every server from an older copy of its files."""
    async def while_stopped(action):
        for server in ensemble.servers.values():
            server.kill()
        for number in ensemble.members:
            action(ensemble.servers[number].folder)
        await ensemble.settle()

    def restore(folder):
        shutil.rmtree(folder)
        folder.with_suffix(".copy").rename(folder)

    await while_stopped(lambda folder: shutil.copytree(folder, folder.with_suffix(".copy")))
    await asyncio.sleep(1)
    await while_stopped(restore)


async def split_brain(ensemble):
    """Partitions a follower, and restarts it as the only member of its list."""
    leader = await ensemble.settle()
    number = next(number for number in members.voters(ensemble.members) if number != leader)
    server = ensemble.servers[number]
    server.kill()
    ensemble.network.drop(pair for other in ensemble.servers if other != number
                          for pair in ((number, other), (other, number)))
    for stored in server.folder.rglob("zklua.members"):  # it would override the configured list
        stored.unlink()
    server.configure({number: members.Member()})
    server.start()
    await asyncio.sleep(10 if server.is_apache else 3)
    await ensemble.erase(number)


ACTIONS = {"rollback": rollback, "split-brain": split_brain}
