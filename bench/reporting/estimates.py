"""Figures for the performance page, with no more digits than the spread of their rounds supports."""
import dataclasses
import math
import statistics
from typing import Optional, Sequence

from results import number

DIGITS_MAX = 2  # a run on another day differs by more than the rounds of one run


@dataclasses.dataclass(frozen=True)
class Estimate:
    value: float
    spread: Optional[float] = None  # half the range of the rounds, as a share of the value; None for one round
    rounds: Sequence[float] = ()

    def __str__(self) -> str:
        """The last digit is the first one that the spread makes uncertain."""
        digits = DIGITS_MAX
        if self.spread and self.value > 0:
            certain = math.floor(math.log10(self.value)) - math.floor(math.log10(self.value * self.spread))
            digits = min(max(certain + 1, 1), DIGITS_MAX)
        return number(float("%.*g" % (digits, self.value)))

    def with_spread(self) -> str:
        if self.spread is None:
            return str(self)
        if self.spread >= 1:  # one round is far above the others, and ± would reach below 0
            return "%s (%s to %s)" % (self, Estimate(min(self.rounds)), Estimate(max(self.rounds)))
        return "%s ±%d%%" % (self, math.ceil(round(100 * self.spread, 6)))


def of_rounds(values: Sequence[float], value: Optional[float] = None) -> Estimate:
    """The estimate is the median, unless `value` is given."""
    value = statistics.median(values) if value is None else value
    return Estimate(value, (max(values) - min(values)) / 2 / value if len(values) > 1 and value else None, values)


def printed(figure: object) -> float:
    """The number that a reader sees in a figure or a cell, which may have a spread or start with ">"."""
    return float(str(figure).split()[0].lstrip(">").replace(",", ""))


def ratio(own: object, other: object) -> str:
    """Divides two figures as they are printed, so that a reader gets the same result."""
    return str(Estimate(printed(own) / printed(other))) if printed(other) else "-"
