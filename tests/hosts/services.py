"""PostgreSQL, MariaDB and nginx on a site, set up as the guides describe, and their clients."""
from __future__ import annotations

import shlex
import threading
import time
from pathlib import Path
from typing import Any

from host_image import POSTGRESQL
from hosts import NET, Host, Site
from support import Failure, wait_for


class Service:
    """A service and its group. Creating the object changes nothing; protect() runs the whole guide."""

    kind: str  # The name of the Debian package that the guide installs, without "-server".
    group: str
    address: str
    unit: str
    program: str

    def __init__(self, site: Site) -> None:
        self.site = site
        self.resource = f"{self.group}-service"

    def install(self) -> None:
        """Leaves the service enabled and running on every node, as `apt install` does."""
        self.site.each(f"systemctl enable --now {self.kind}")

    def protect(self) -> Any:
        """Returns self, once the group is online on n1 and protected."""
        raise NotImplementedError

    def is_served(self) -> bool:
        """Whether the client gets an answer through the virtual IP."""
        raise NotImplementedError

    def await_served(self, timeout: float = 90) -> None:
        wait_for(f"{self.kind} serves the client", self.is_served, timeout, 0.3)

    def group_status(self) -> dict[str, Any]:
        return next(group for group in self.site.status()["groups"] if group["name"] == self.group)

    def resource_status(self) -> dict[str, Any]:
        return next(resource for resource in self.site.status()["resources"] if resource["name"] == self.resource)

    def health(self) -> dict[str, Any]:
        """Returns the group's line of the status, with its state, cause and next step."""
        return next(service for service in self.site.status()["health"]["services"] if service["name"] == self.group)

    def owner(self) -> Host:
        return self.site.node(self.group_status()["owner"])

    def await_protected(self, timeout: float = 90) -> None:
        try:
            wait_for(f"{self.group} is protected", lambda: self.health()["state"] == "protected", timeout, 0.5)
        except Failure as error:
            raise Failure(f"{error}\n{self.site.running_nodes()[0].run('holdfast status').stdout}") from None


class Nginx(Service):
    """Each node serves its own name."""

    kind = unit = "nginx"
    group, address, program = "web", f"{NET}.83", "/usr/sbin/nginx"

    def protect(self) -> Nginx:
        self.install()
        self.site.each("hostname >/var/www/html/index.html; systemctl disable --now nginx")
        self.site.nodes[0].sh(f"holdfast group create web --template address Address={self.address} Unit=nginx --yes\n"
                              "holdfast resource set web-service ConfigFiles=/etc/nginx\n"
                              "holdfast group online web --node n1")
        self.await_protected()
        return self

    def page(self, path: str = "/") -> str:
        return self.site.client.sh(f"curl -sSf -m 3 {shlex.quote(f'http://{self.address}{path}')}")

    def is_served(self) -> bool:
        return self.site.client.run(f"curl -sf -m 3 http://{self.address}/").returncode == 0


class Database(Service):
    """Has the user and the database `app`, with the table `written` and the stored procedure `add_row`."""

    move_parameters = ""
    client_command: str  # Reads SQL from standard input, and prints rows without headings.

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        self.mount_point = f"/srv/{self.group}"

    def create_data(self) -> None:
        """Creates the user and the database on n1."""
        raise NotImplementedError

    def create_group(self, parameters: str = "", megabytes: int = 512) -> None:
        """Uses the installed template, but with a new disk of the site in place of the physical-disk resource."""
        first = self.site.nodes[0]
        sections = first.sh(f"cat /usr/share/holdfast/templates/{self.kind}.toml").split("\n\n")
        text = "\n\n".join(section for section in sections if 'Type = "physical-disk"' not in section)
        first.write(f"/root/{self.kind}.toml", text.replace('Dependencies = ["{group}-disk"]', 'Device = "{Device}"') + "\n")
        self.device = self.site.add_disk(megabytes)
        first.sh(f"holdfast group create {self.group} --yes --template /root/{self.kind}.toml Address={self.address} Device={self.device} "
                 f"{parameters}")

    def move_data(self) -> None:
        done = self.site.nodes[0].run(f"holdfast group prepare {self.group} --move-data {self.move_parameters} --yes --json")
        if done.returncode == 0:
            return
        if '"error": "not-found"' not in done.stderr:
            raise Failure(f"Cannot move the data of {self.group}: {done.stdout}{done.stderr}")
        self._run_steps()

    def _run_steps(self) -> None:
        """Up to 0.4.0, --move-data finds no file system that has a Device. This runs the steps of such a release in the same order."""
        first, *others = self.site.nodes
        first.sh(f"holdfast group move --no-hold {self.group} n1; holdfast resource online {self.group}-fs")
        for step, nodes in ("stop", [*others, first]), ("copy", [first]), ("configure", [first, *others]):
            for node in nodes:
                arguments = [step, self.unit, self.group, node.name, "source" if node is first else "standby", self.mount_point, self.address,
                             self.move_parameters.removeprefix("Clients=")]
                node.sh(f'cd /usr/share/holdfast/templates/steps; bash -c "$(cat {self.kind}.sh common.sh)" steps {shlex.join(arguments)}')
        first.sh(f"holdfast group online {self.group}")

    def protect(self, megabytes: int = 512) -> Database:
        self.install()
        self.create_data()
        self.create_group(megabytes=megabytes)
        self.move_data()
        self.await_protected()
        return self

    def query(self, sql: str) -> str:
        """Runs SQL as `app` in a new session from the client. Raises Failure on any error."""
        return self.site.client.sh(self.client_command, sql, timeout=60)

    def is_served(self) -> bool:
        return self.site.client.run(self.client_command, "SELECT count(*) FROM written", timeout=60).returncode == 0

    def rows(self) -> set[int]:
        return set(map(int, self.query("SELECT id FROM written").split()))


class PostgreSQL(Database):
    kind, group, address = "postgresql", "db", f"{NET}.80"
    unit, program = f"postgresql@{POSTGRESQL}-main", f"/usr/lib/postgresql/{POSTGRESQL}/bin/postgres"
    config_directory, original_data = f"/etc/postgresql/{POSTGRESQL}/main", f"/var/lib/postgresql/{POSTGRESQL}/main"
    move_parameters = f"Clients={NET}.0/24"
    _psql = f"/usr/lib/postgresql/{POSTGRESQL}/bin/psql -qAt -v ON_ERROR_STOP=1"
    client_command = f"PGPASSWORD=secret PGCONNECT_TIMEOUT=3 {_psql} -h {address} -U app"

    def admin(self, node: Host, sql: str) -> str:
        """Runs SQL as the superuser, through the node's local socket."""
        return node.sh(f"runuser -u postgres -- {self._psql}", sql)

    def create_data(self) -> None:
        self.admin(self.site.nodes[0], r"""
            CREATE USER app PASSWORD 'secret';
            CREATE DATABASE app OWNER app;
            \connect app
            SET ROLE app;
            CREATE TABLE written (id bigint PRIMARY KEY);
            CREATE PROCEDURE add_row(number bigint) LANGUAGE plpgsql AS 'BEGIN INSERT INTO written VALUES (number); END';""")


class MariaDB(Database):
    kind = unit = "mariadb"
    group, address, program = "maria", f"{NET}.81", "/usr/sbin/mariadbd"
    config_directory, original_data = "/etc/mysql/mariadb.conf.d", "/var/lib/mysql"
    client_command = f"mariadb --no-defaults --connect-timeout=3 -NB -h {address} -u app -psecret app"

    def admin(self, node: Host, sql: str) -> str:
        """Runs SQL as root, through the node's local socket."""
        return node.sh("mariadb -NB", sql)

    def create_data(self) -> None:
        self.admin(self.site.nodes[0], f"""
            CREATE DATABASE app;
            GRANT ALL ON app.* TO app@'{NET}.%' IDENTIFIED BY 'secret';
            CREATE TABLE app.written (id bigint PRIMARY KEY);
            CREATE PROCEDURE app.add_row(number bigint) INSERT INTO app.written VALUES (number);""")


class Writer:
    """A context manager for a client that calls add_row ten times a second, and reconnects after an error."""

    def __init__(self, database: Database) -> None:
        self.database = database
        self.acknowledged: dict[int, float] = {}  # The time.monotonic() of each committed row.
        self.errors: list[str] = []
        self._stopped: float | None = None

    def __enter__(self) -> Writer:
        client = self.database.site.client
        client.write("/root/writer.py", Path(__file__).with_name("writer.py").read_text())
        self._process = client.start(f"exec python3 /root/writer.py {self.database.kind} {self.database.address} {time.time_ns() // 1000}")
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        self.await_row()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped = time.monotonic()
        self._process.stdin.close()
        self._reader.join()
        if self._process.wait() != 0:
            raise Failure(f"The writer has crashed: {self.errors[-20:]}")

    def _read(self) -> None:
        for line in self._process.stdout:
            if line.endswith(" ok\n"):
                moment, number, _ = line.split()
                self.acknowledged[int(number)] = float(moment)
            else:
                self.errors.append(line.strip())

    def _times(self) -> list[float]:
        return list(self.acknowledged.values())

    def await_row(self, timeout: float = 90) -> None:
        """Waits until the database acknowledges another row."""
        now = time.monotonic()
        try:
            wait_for("a row is acknowledged", lambda: max(self._times(), default=0) > now, timeout, 0.1)
        except Failure as error:
            raise Failure(f"{error}; last errors: {self.errors[-3:]}") from None

    def outages(self, longer_than: float = 1) -> list[float]:
        """Returns the seconds of each gap between acknowledged rows, including a gap that still lasts."""
        times = [*self._times(), self._stopped or time.monotonic()]
        return [end - begin for begin, end in zip(times, times[1:]) if end - begin > longer_than]

    def lost(self) -> set[int]:
        """Returns the acknowledged rows that the database lacks."""
        return set(self.acknowledged) - self.database.rows()
