"""The plan and the calculations of the soak test. They need no machines."""
import itertools
import random
import statistics
from collections.abc import Callable
from typing import NamedTuple

#: In guest seconds. A longer time between two acknowledgements is an outage.
GAP_MAX = 0.5


class Kind(NamedTuple):
    action: Callable
    count: int  # in 100 steps
    roles: tuple[str, ...] = ("owner", "standby")  # The steps of this kind use the roles in turn.


class Step(NamedTuple):
    number: int
    action: Callable
    role: str
    seed: int  # Each step has its own seed, so that a run can start in the middle of a plan.


class Result(NamedTuple):
    title: str
    outages: list[float]
    events: list[str]


def plan(kinds, seed, length):
    """Returns steps in a random order. The first kind always occurs, and a kind occurs twice only if all kinds occur.

    The counts are exact instead of probabilities, so that the duration does not depend on the seed.
    """
    rng = random.Random(seed)
    first, *others = [(kind.action, kind.roles[0]) for kind in kinds]
    repeats = [(kind.action, kind.roles[turn % len(kind.roles)]) for kind in kinds for turn in range(1, kind.count)]
    rng.shuffle(others)
    rng.shuffle(repeats)
    chosen = list(itertools.islice(itertools.cycle([first, *others, *repeats]), length))
    rng.shuffle(chosen)
    return [Step(number, action, role, rng.getrandbits(32)) for number, (action, role) in enumerate(chosen, 1)]


def acknowledgement_times(log):
    """Parses the client's log, whose last line may be incomplete."""
    return [float(line.split()[0]) for line in log.split("\n")[:-1]]


def outages(host_times, clock_divisor):
    """Returns the outages between acknowledgements, in guest seconds."""
    gaps = ((later - earlier) / clock_divisor for earlier, later in itertools.pairwise(host_times))
    return [gap for gap in gaps if gap > GAP_MAX]


def runs_twice(samples):
    """Takes consecutive samples (node, process id or None). Two samples prove nothing, because the group can move between them."""
    return any(before == after and before[0] != other[0] and before[1] and other[1] for before, other, after in zip(samples, samples[1:], samples[2:]))


def summary(results):
    """Yields lines with the median, and with each outage above twice the median. Steps without an outage do not lower the median."""
    seconds = [outage for result in results for outage in result.outages]
    median = statistics.median(seconds or [0])
    yield f"{len(results)} steps, {len(seconds)} outages, median {median:.1f} s in guest time"
    for result in results:
        if long := [f"{outage:.1f} s" for outage in result.outages if outage > 2 * median]:
            yield f"{result.title} above twice the median: {', '.join(long)}"
            yield from (f"      {event}" for event in result.events)
