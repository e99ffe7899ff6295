"""Services of systemd at the speed of this machine: a real systemd, run as a user's, stands in for the system's."""
from __future__ import annotations

import pytest
from conftest import REPEAT
from hfcluster import ROOT, run, wait_for
from user_systemd import cluster_with_systemd, kill_unit


@pytest.fixture
def cluster(tmp_path):
    with cluster_with_systemd(tmp_path) as made:
        yield made


def test_the_death_of_a_unit_is_noticed_without_polling(cluster):
    kills = max(5, REPEAT)
    kill_unit(cluster, kills)
    wait_for("each death counts once", lambda: cluster.nodes[0].status()["resources"][0]["restarts"] == kills)


def test_a_crash_is_not_blamed_on_an_administrator(cluster, tmp_path):
    """Like Debian's PostgreSQL, the unit ignores the exit status of its program."""
    node, crash = cluster.nodes[0], tmp_path / "crash"
    (tmp_path / "config/systemd/user/db.service").write_text(
        f"[Service]\nExecStart=-/bin/sh -c 'until rm {crash}; do sleep 0.1; done 2>/dev/null; exit 3'\nExecStop=/bin/sleep 0.3\n")
    cluster.systemd.ask("daemon-reload")
    node.cli("group", "create", "g")
    node.cli("resource", "create", "db", "--group", "g", "--type", "systemd-unit", "Unit=db")
    node.cli("group", "online", "g")
    crash.touch()
    wait_for("the event names the crash", lambda: "exited with status 3" in node.cli("events").stdout)
    assert "outside the cluster" not in node.cli("events").stdout
    wait_for("the unit runs again", lambda: cluster.group_online("g", node))
    cluster.systemd.ask("stop", "db")
    wait_for("the event names the stop", lambda: "stopped outside the cluster" in node.cli("events").stdout, 30)


def test_a_timer_runs_its_job_only_while_its_group_is_online(cluster, tmp_path):
    node, units, runs = cluster.nodes[0], tmp_path / "config/systemd/user", tmp_path / "runs"
    (units / "job.service").write_text(f"[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo >>{runs}; exit 3'\n")
    (units / "job.timer").write_text("[Timer]\nOnCalendar=*:*:0/2\nAccuracySec=10ms\n")
    cluster.systemd.ask("daemon-reload")
    node.cli("group", "create", "g")
    node.cli("resource", "create", "job", "--group", "g", "--type", "systemd-unit", "Unit=job.timer", "IsAlivePollInterval=1s")
    node.cli("group", "online", "g")
    wait_for("the job has run twice", lambda: runs.exists() and runs.stat().st_size >= 2, 20)
    wait_for("the status warns", lambda: any("job.service" in warning for warning in node.status()["warnings"]))
    assert cluster.group_online("g", node) and node.status()["resources"][0]["restarts"] == 0
    node.cli("group", "offline", "g")
    assert cluster.systemd.ask("is-active", "job.timer", "job.service").split() == ["inactive", "inactive"]

    assert node.cli("resource", "set", "job", "Unit=job.socket", check=False).returncode != 0
    assert node.cli("resource", "create", "m", "--group", "g", "--type", "systemd-unit", "Unit=srv.mount", check=False).returncode != 0
    (tmp_path / "old.toml").write_text("[resources.m]\nGroup = 'g'\nType = 'systemd-unit'\nUnit = 'srv.mount'\n")
    applied = node.cli("apply", "--merge", "--yes", str(tmp_path / "old.toml"))
    assert "Warning" in applied.stdout + applied.stderr


def test_a_prevented_run_is_a_warning(cluster, tmp_path):
    node, units = cluster.nodes[0], tmp_path / "config/systemd/user"
    (units / "bad.service").write_text("[Service]\nType=oneshot\nExecStart=/bin/false\n")
    jobs = {"healthy": "", "skipped": "ConditionPathExists=/nonexistent", "asserts": "AssertPathExists=/nonexistent",
            "requires": "Requires=bad.service\nAfter=bad.service"}
    node.cli("group", "create", "g")
    for name, settings in jobs.items():
        (units / f"{name}.service").write_text(f"[Unit]\n{settings}\n[Service]\nType=oneshot\nExecStart=/bin/true\n")
        (units / f"{name}.timer").write_text("[Timer]\nOnActiveSec=100ms\nAccuracySec=10ms\n")
        cluster.systemd.ask("daemon-reload")
        node.cli("resource", "create", name, "--group", "g", "--type", "systemd-unit", f"Unit={name}.timer", "IsAlivePollInterval=1s")
    node.cli("group", "online", "g")
    wait_for("only the prevented jobs have a warning",
             lambda: {name for name in jobs if f"-u {name}.service" in str(node.status()["warnings"])} == {"asserts", "requires"})


def test_a_job_may_start_only_the_services_that_its_timer_depends_on(cluster, tmp_path):
    node, units = cluster.nodes[0], tmp_path / "config/systemd/user"
    (units / "db.service").write_text("[Service]\nExecStart=/bin/sleep 1000\n")
    (units / "db.socket").write_text("[Socket]\nListenStream=%t/db\n")
    (units / "job.timer").write_text("[Timer]\nOnActiveSec=1h\n")
    node.cli("group", "create", "g")
    node.cli("resource", "create", "db", "--group", "g", "--type", "systemd-unit", "Unit=db")
    node.cli("resource", "create", "job", "--group", "g", "--type", "systemd-unit", "Unit=job.timer", "RestartThreshold=0")
    for link, hint in ("OnSuccess=db.service", "ExecStartPost"), ("Requires=db.socket", "Requisite"), ("Requires=db.service", "Requisite"):
        (units / "job.service").write_text(f"[Unit]\n{link}\n[Service]\nType=oneshot\nExecStart=/bin/true\n")
        cluster.systemd.ask("daemon-reload")
        assert hint in node.cli("group", "online", "g", check=False).stderr
        node.cli("group", "offline", "g")
    node.cli("resource", "create", "web", "--group", "g", "--type", "generic-program", "CommandLine=/bin/sleep 1000", "Dependencies=db")
    for provider in "db", "web":
        node.cli("resource", "set", "job", f"Dependencies={provider}")
        node.cli("group", "online", "g")
        node.cli("group", "offline", "g")


def test_a_timer_starts_no_daemon_outside_the_cluster(cluster, tmp_path):
    node, units = cluster.nodes[0], tmp_path / "config/systemd/user"
    (units / "db.service").write_text("[Service]\nExecStart=/bin/sleep 1000\n")
    (units / "job.service").write_text("[Service]\nType=oneshot\nExecStart=/bin/true\n")
    (units / "job.timer").write_text("[Unit]\nRequires=db.service\n[Timer]\nOnActiveSec=1h\n")
    cluster.systemd.ask("daemon-reload")
    node.cli("group", "create", "g")
    node.cli("resource", "create", "job", "--group", "g", "--type", "systemd-unit", "Unit=job.timer", "RestartThreshold=0")
    assert "Requisite" in node.cli("group", "online", "g", check=False).stderr
    assert cluster.systemd.ask("is-active", "db.service").split() == ["inactive"]


def test_the_timer_that_a_service_wants_stops_with_it(cluster, tmp_path):
    node, units = cluster.nodes[0], tmp_path / "config/systemd/user"
    (units / "db.service").write_text("[Unit]\nWants=job.timer\n[Service]\nExecStart=/bin/sleep 1000\n")
    (units / "job.service").write_text("[Unit]\nWants=db.service\n[Service]\nType=oneshot\nExecStart=/bin/true\n")
    (units / "job.timer").write_text("[Timer]\nOnActiveSec=1h\n")
    cluster.systemd.ask("daemon-reload")
    node.cli("group", "create", "g")
    node.cli("resource", "create", "db", "--group", "g", "--type", "systemd-unit", "Unit=db")
    node.cli("group", "online", "g")
    wait_for("systemd starts the timer", lambda: cluster.systemd.ask("is-active", "job.timer").split() == ["active"])
    node.cli("group", "offline", "g")
    assert cluster.systemd.ask("is-active", "job.timer").split() == ["inactive"]


def test_a_masked_job_is_only_a_warning(cluster, tmp_path):
    node, job = cluster.nodes[0], tmp_path / "config/systemd/user/job.service"
    job.write_text("[Service]\nSlice=system-dump.slice\nExecStart=/bin/true\n")
    job.with_suffix(".timer").write_text("[Timer]\nOnActiveSec=1h\n")
    cluster.systemd.ask("daemon-reload")
    node.cli("group", "create", "g")
    node.cli("resource", "create", "job", "--group", "g", "--type", "systemd-unit", "Unit=job.timer", "IsAlivePollInterval=1s")
    node.cli("group", "online", "g")
    job.unlink()
    job.symlink_to("/dev/null")
    cluster.systemd.ask("daemon-reload")
    wait_for("the status warns", lambda: any("Cannot run the job" in warning for warning in node.status()["warnings"]))
    assert cluster.group_online("g", node)


# What needrestart does with the file, and then with the name of a service.
RESTARTS = r"""
our %nrconf; my ($file, @units) = @ARGV;
eval do { local(@ARGV, $/) = $file; <> }; die $@ if $@;
foreach my $unit (@units) { print "$unit\n" unless grep { $unit =~ /$_/ } keys %{$nrconf{override_rc}}; }
"""


def test_needrestart_leaves_alone_what_the_cluster_runs(cluster):
    node, systemd = cluster.nodes[0], cluster.systemd
    node.cli("group", "create", "web")
    node.cli("resource", "create", "demo", "--group", "web", "--type", "systemd-unit", "Unit=demo")

    def restarted() -> list[str]:
        units = "demo.service", "demo2.service", "holdfastd.service"
        return run("nsenter", "-m", "-t", str(systemd.manager.pid), "perl", "-e", RESTARTS, str(ROOT / "packaging/holdfast.needrestart"), *units,
                   env=systemd.environment).stdout.split()

    assert restarted() == ["demo.service", "demo2.service"]
    node.cli("group", "online", "web")
    assert restarted() == ["demo2.service"]


def test_the_cluster_stops_units_that_are_ordered_after_it(cluster, tmp_path):
    """Such as one with After=multi-user.target: its own stop would come before that of the service."""
    node, systemd = cluster.nodes[0], cluster.systemd
    said, units, names = tmp_path / "said", tmp_path / "config/systemd/user", ["early", *(f"late{i}" for i in range(4))]
    for name in names:  # where there is a cycle, systemd breaks it here or there
        order = "Before" if name == "early" else "After"  # as nfs-server is
        (units / f"{name}.service").write_text(f"[Unit]\n{order}=holdfastd.service\n[Service]\nExecStart=/bin/sleep infinity\n"
                                               f"ExecStop=/bin/sh -c 'echo {name} stops >>{said}'\n")
    offline = f"{node.build}/bin/holdfast --socket {node.socket} group offline web"
    service = tmp_path / "service"
    service.write_text(f"""trap 'trap "" TERM; echo the service is asked; sleep 0.5; {offline} >&2; sleep 0.5; echo the service stops; exit' TERM\n"""
                       f"exec >>{said}; while sleep 0.1; do :; done\n")
    (units / "holdfastd.service").write_text(f"[Service]\nExecStart=/bin/sh {service}\nKillMode=process\n")
    (units / "below.service").write_text("[Unit]\nBefore=holdfastd.service late0.service\n[Service]\nExecStart=/bin/sleep infinity\n"
                                         f"ExecStop=/bin/sh -c 'echo the network stops >>{said}'\n")
    systemd.ask("daemon-reload")
    systemd.ask("start", "holdfastd", "below")
    node.cli("group", "create", "web")
    for name in names:
        node.cli("resource", "create", name, "--group", "web", "--type", "systemd-unit", f"Unit={name}")
    node.cli("group", "online", "web")
    systemd.ask("daemon-reload")  # what the cluster has made is read again from files
    systemd.ask("exit")
    systemd.manager.wait(timeout=60)
    first, *between, last, below = said.read_text().splitlines()
    assert below == "the network stops"
    assert (first, sorted(between), last) == ("the service is asked", [f"{name} stops" for name in names], "the service stops")
