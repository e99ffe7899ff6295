"""Checks in the background that PostgreSQL runs on at most one node, without asking Holdfast."""
import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

from holdfast_lab import AgentError, config
from soak_logic import runs_twice

#: Uses only builtins, which are cheap, and avoids the shared disk, which can block. In stat, 4 is PF_EXITING and 256 is a pending SIGKILL.
POSTMASTER = f"read pid </run/postgresql/{config.POSTGRESQL}-main.pid &&" + """
    read group </proc/$pid/cgroup && read frozen <"/sys/fs/cgroup${group#0::}/cgroup.freeze" && [ $frozen = 0 ] &&
    read stat </proc/$pid/stat && set -- $stat && [ "$2" = '(postgres)' ] && [ $(($9 & 4 | ${31} & 256)) = 0 ] && echo $pid"""


def postmaster(node):
    """Returns the process id of PostgreSQL, or None if it is absent, suspended or killed."""
    return node.run(POSTMASTER, timeout=10).out.strip() or None


class Watcher:
    def __init__(self, nodes):
        self._nodes = nodes
        self._skipped = ()
        self._lock = threading.Lock()
        self._stopped = threading.Event()
        self._pool = ThreadPoolExecutor(1)

    def __enter__(self):
        self._task = self._pool.submit(self._watch)
        return self

    def __exit__(self, *error):
        self._stopped.set()
        self._pool.shutdown()
        self.check()

    def check(self):
        """Raises the failure of the background thread, if it has failed."""
        if self._task.done():
            self._task.result()

    @contextlib.contextmanager
    def skipping(self, *nodes):
        """Sends no commands to these nodes. A stopped machine would block the thread, and a command would cancel `Machine.quietly`."""
        with self._lock:
            self._skipped = nodes
        yield
        self._skipped = ()

    def _watch(self):
        samples = []
        for node in itertools.cycle(self._nodes):
            pid = None
            with self._lock, contextlib.suppress(AgentError):
                if node not in self._skipped:
                    pid = postmaster(node)
            samples = [*samples[-2:], (node.name, pid)]
            assert not runs_twice(samples), f"PostgreSQL runs on two nodes: {samples}"
            if self._stopped.wait(0.5):
                return
