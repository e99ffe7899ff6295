#!/usr/bin/python3
"""A node dies after its first order, after its second, and so on: after each write to the quorum LUN, and everything between them.

    every_order.py [--build DIR]        `./run test crash-points`

Orders are what the core tells others to do: commands on the LUN, messages, answers. Each story is played once for every order that
its node gives; afterwards nothing acknowledged may be missing, and the cluster comes back by itself.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import pathlib
import subprocess
import sys
import tempfile

# {n}: after so many orders. The node has to die in the story; where it does not any more, the story has been played out.
orders_max = 2000  # heartbeats are orders too: a story that does not end would go on for ever
STORIES = {
    "the log, and a checkpoint of it; only the LUN knows": """
world nodes=1 disks=1
start 1
expect view 1 within 9000
die-after 1 {n}
flood 1 60 6000
expect dead 1 within 2000
forget 1
start 1
expect view 1 within 40000
expect updates within 3000
""",
    "the locker of three, under load": """
world nodes=3 disks=1
cluster
group g 1 disk
die-after 1 {n}
flood 2 60 6000
expect dead 1 within 2000
expect view 2,3 within 9000
expect updates within 3000
""",
    "a takeover, with the log to be read": """
world nodes=2 disks=1
cluster
flood 1 20 6000
wait 300
power-off 1
die-after 2 {n}
expect dead 2 within 6000
forget 2
start 2
expect view 2 within 30000
expect updates within 3000
""",
}


def play(simulator: pathlib.Path, story: str, n: int) -> str:
    """Empty: as it should be. Else what was wrong."""
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder) / "story.scn"
        file.write_text(story.format(n=n))
        done = subprocess.run([simulator, "--update", "--scenario", file], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        return "" if done.returncode == 0 else done.stdout + done.stderr


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=pathlib.Path("build/release"))
    simulator = parser.parse_args().build / "bin/holdfast-sim"
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for name, story in STORIES.items():
            played, over = 0, False
            while not over and played < orders_max:
                numbers = range(played, played + 32)
                for n, wrong in zip(numbers, pool.map(lambda n: play(simulator, story, n), numbers)):  # noqa: B023
                    if "(expect dead" in wrong:
                        over = True
                        break
                    played += 1
                    if wrong:
                        failed += 1
                        print(f"{name}: after {n} orders:\n{wrong[-3000:]}")
            print(f"{name}: died after each of {played} orders", flush=True)
            failed += played == 0
    print(f"{failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
