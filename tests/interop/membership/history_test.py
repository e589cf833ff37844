"""Each check finds the violations that it is for, and accepts a correct history. history_spec.lua runs this."""
import unittest

from history import History, Operation, check, longest_gap

LOST, LEADERS, WRITES, READS = ("no acknowledged write is lost", "no two leaders acknowledge",
                                "writes are linearizable", "sync + read is linearizable")


def write(value, start, end, version, epoch=1, expected=-1):
    return Operation("write", 1, start, end, value, expected, version, (epoch << 32) + (version or 0))


def read(value, start, end, version, server=1):
    return Operation("read", server, start, end, value, -1, version, 1 << 32)


def failed(log, *operations, **fields):
    history = History(operations=list(operations), **{"logs": {1: list(log)}, **fields})
    return [name for name, violations in check(history).items() if violations]


A, B = write("a", 1, 2, 1), write("b", 3, 4, 2)


class Checks(unittest.TestCase):
    def test_concurrent_and_unknown_operations_may_have_any_order(self):
        self.assertEqual([], failed("bac", write("a", 1, 4, 2), write("b", 2, 3, 1), read("", 2.5, 5, 0),
                                    write("c", 0, None, None), write("d", 0, None, None),
                                    write("e", 6, 7, None, expected=2), read("c", 8, 9, 3)))

    def test_lost_write(self):
        self.assertEqual([LOST], failed("a", A, B))
        self.assertEqual([LOST], failed("ac", A, B, write("c", 3, None, None)))
        self.assertEqual([LOST], failed("", A, B, logs={1: ["a", "b"], 2: ["a"]}))

    def test_two_leaders(self):
        self.assertEqual([LEADERS], failed("ab", A, B, leaders={1: {1, 2}}))
        self.assertEqual([LEADERS], failed("ab", write("a", 1, 2, 1, epoch=2), B))
        self.assertIn(LEADERS, failed("a", A, write("b", 1, 2, 1)))

    def test_order_of_writes(self):
        self.assertEqual([WRITES], failed("ba", write("a", 1, 2, 2), write("b", 3, 4, 1)))
        self.assertEqual([WRITES], failed("aa", A))
        self.assertEqual([WRITES], failed("ax", A))

    def test_conditional_writes(self):
        self.assertEqual([WRITES], failed("ab", A, write("b", 3, 4, 2, expected=0)))
        self.assertEqual([WRITES], failed("ab", A, write("b", 3, 4, None, expected=0)))
        self.assertEqual([WRITES], failed("a", A, write("b", 3, 4, None, expected=1)))

    def test_reads(self):
        self.assertEqual([READS], failed("ab", A, B, read("a", 5, 6, 1)))
        self.assertEqual([READS], failed("a", A, read("b", 5, 6, 2)))
        self.assertEqual([READS], failed("a", write("a", 1, 9, 1), read("a", 2, 3, 1), read("", 4, 5, 0)))
        self.assertEqual([WRITES], failed("a", read("a", 0, 0.5, 1), A))

    def test_only_apache_may_be_stale(self):
        for server, leader, expected in (1, 3, [READS]), (2, 3, []), (1, 2, []):
            self.assertEqual(expected, failed("ab", A, B, read("a", 5, 6, 1, server),
                                              apache=frozenset({2}), leaders={1: {leader}}))

    def test_longest_gap(self):
        self.assertEqual(2, longest_gap(History(operations=[A, B, write("c", 2, 3, None)]), 1, 5))


if __name__ == "__main__":
    unittest.main()
