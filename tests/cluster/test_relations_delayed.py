"""Related groups whose starts, stops or moves are delayed."""
from concurrent.futures import ThreadPoolExecutor

import pytest
from administration import create
from hfcluster import Cluster, wait_for

pytestmark = pytest.mark.long


class Services:
    """The verb of a service waits while the file NAME.VERB.waits exists, and fails while NAME.VERB.fails exists."""

    def __init__(self, cluster):
        self.folder, (self.n1, self.n2) = cluster.folder, cluster.nodes
        self.script, self.log = self.folder / "service", self.folder / "order"
        self.script.write_text(f"""#!/bin/sh
cd {self.folder}; node=n$(ip -4 -br address show dev a | cut -d/ -f1 | cut -d. -f4)
test $1 != stop || test -e $2.$node.runs || exit 0
while test -e $2.$1.waits; do sleep 0.1; done
test ! -e $2.$1.fails || exit 1
case $1 in
start) echo "start $2" >>order; touch $2.$node.runs;;
stop) echo "stop $2" >>order; rm $2.$node.runs;;
status) test -e $2.$node.runs || exit 3;;
esac
""")
        self.script.chmod(0o755)

    def run(self, line, check=True):
        return self.n1.cli("--yes", *line.split(), check=check)

    def add(self, group, node, properties="", **resources):
        self.run(f"group create {group} PersistentState=0 {properties}")
        for name, settings in (resources or {group: ""}).items():
            create(self.n1, name, group, "script", f"Script={self.script}", f"Arguments={name}", *settings.split())
        self.run(f"group online {group}" + (f" --node {node}" if node else ""))
        self.log.write_text("")

    def await_running(self, names):
        wait_for(f"exactly {names} run", lambda: {path.stem for path in self.folder.glob("*.runs")} == set(names.split()), 30)

    def lose_n2(self):
        self.n2.power_loss()
        for path in self.folder.glob("*.n2.runs"):
            path.unlink()
        self.n1.cluster.wait_members([self.n1])

    def order(self):
        return self.log.read_text().splitlines()


@pytest.fixture
def s():
    with Cluster(2) as cluster:
        yield Services(cluster)


def test_a_slow_dependent_restarts_completely_and_in_order(s):
    s.add("db", "n2", base="", db="Dependencies=base")
    s.add("app", "n1", "Requires=db", back="", front="Dependencies=back")
    slow_stop, slow_start = s.folder / "front.stop.waits", s.folder / "db.start.waits"
    slow_stop.touch()
    slow_start.touch()
    s.lose_n2()
    s.await_running("base.n1 back.n1 front.n1")
    wait_for("base is published", lambda: s.n1.json("db", "get", "resources/db").get("State") == 129)
    slow_stop.unlink()
    s.await_running("base.n1")
    slow_start.unlink()
    s.await_running("base.n1 db.n1 back.n1 front.n1")
    assert s.order() == ["start base", "stop front", "stop back", "start db", "start back", "start front"]


def test_a_follower_stays_until_the_postponed_move_begins(s):
    s.add("db", "n1")
    s.add("app", None, "SameNodeAs=db")
    s.run("cluster maintenance group:db")
    assert "maintenance" in s.run("--wait 3 group move db n2", False).stderr and not s.order()
    s.run("cluster maintenance group:db --off")
    s.await_running("db.n2 app.n2")


def test_a_follower_returns_if_maintenance_interrupts_a_move(s):
    s.add("db", "n1")
    s.add("app", None, "SameNodeAs=db Requires=db")
    (s.folder / "app.stop.waits").touch()
    s.run("--wait 0 group move db n2")
    s.run("cluster maintenance group:db")
    (s.folder / "app.stop.waits").unlink()
    wait_for("the follower restarts", lambda: s.order() == ["stop app", "start app"], 30)
    s.await_running("db.n1 app.n1")


def test_a_dependent_stays_while_node_maintenance_postpones_a_move(s):
    s.add("db", "n2")
    s.add("app", "n1", "Requires=db")
    s.run("node maintenance n2 --for 10m")
    s.n2.kill_service()
    s.n1.cluster.wait_members([s.n1])
    assert s.run("--wait 3 group move db n1", False).returncode != 0 and not s.order()


def test_a_rival_stays_until_the_postponed_start_begins(s):
    s.add("db", "n1")
    s.run("group offline db")
    s.add("test", "n1", "ApartFrom=db", test="PossibleOwners=n1")
    s.run("cluster maintenance group:db")
    assert s.run("--wait 3 group online db", False).returncode != 0 and not s.order()
    s.run("cluster maintenance group:db --off")
    s.await_running("db.n1")


@pytest.mark.parametrize("relations", ["ApartFrom=db", "ApartFrom=db Requires=db"])
def test_a_move_waits_for_a_rival_that_takes_the_old_node(s, relations):
    s.add("db", "n1")
    s.add("app", "n2", relations)
    (s.folder / "app.start.waits").touch()
    waited = s.run("--wait 3 group move db n2", False)
    assert waited.returncode != 0 and "'app'" in waited.stderr
    (s.folder / "app.start.waits").unlink()
    s.await_running("db.n2 app.n1")
    s.run("group move db n1")
    assert {path.stem for path in s.folder.glob("*.runs")} == {"db.n1", "app.n2"}


@pytest.mark.parametrize("relations", ["SameNodeAs=app", "ApartFrom=db Requires=app"])
def test_a_displaced_group_without_another_node_fails_no_move(s, relations):
    s.add("db", "n1")
    s.add("app", "n2", "ApartFrom=db")
    s.add("pinned", None, relations, pinned="PossibleOwners=n2")
    s.run("group move db n2")
    s.await_running("db.n2 app.n1")


def test_a_stranded_follower_with_a_failed_resource_fails_no_move(s):
    s.add("db", "n1")
    s.add("app", "n2", "ApartFrom=db")
    s.add("f", None, "SameNodeAs=app", x="PossibleOwners=n2", y="RestartAction=0")
    s.run("resource fail y")
    s.await_running("db.n1 app.n2 x.n2")
    s.run("group move db n2")
    s.await_running("db.n2 app.n1")


def test_a_pinned_rival_of_a_follower_fails_no_move(s):
    s.add("db", "n1")
    s.add("f", None, "SameNodeAs=db")
    s.add("app", "n2", "ApartFrom=f Requires=db", app="PossibleOwners=n2")
    s.run("group move db n2")
    s.await_running("db.n2 f.n2")


@pytest.mark.parametrize("relations", ["Requires=a ApartFrom=b", "Requires=b ApartFrom=a"])
def test_a_dependent_that_gives_way_to_another_group_fails_no_drain(s, relations):
    s.add("a", "n1")
    s.add("b", "n1")
    s.add("app", "n2", relations)
    assert "'app'" in s.run("node pause n1 --drain").stdout
    s.await_running("a.n2 b.n2")


def test_a_preview_warns_of_a_dependent_that_may_not_start_again(s):
    s.add("db", "n2")
    s.add("app", "n1", "Requires=db")
    s.add("web", "n1", "Requires=app")
    s.run("resource feedback app --node n1 --veto --seconds 3000")
    preview = s.run("whatif --fail n2").stdout
    assert "group 'app' would stay offline: node 'n1'" in preview and "group 'web' would stay offline" in preview
    s.lose_n2()
    s.await_running("db.n1")


def test_a_preview_restarts_no_group_with_a_resource_in_maintenance(s):
    s.add("db", "n2")
    s.add("web", "n1", "Requires=db")
    s.run("cluster maintenance resource:web")
    assert "'web' would" not in s.run("whatif --drain n2").stdout
    s.run("node pause n2 --drain")
    assert s.order() == ["stop db", "start db"]


def test_a_stopped_resource_in_maintenance_hides_no_restart_from_a_preview(s):
    s.add("db", "n1")
    s.add("app", "n1", "Requires=db", a="", b="")
    s.run("node stop n2")
    s.n1.cluster.wait_members([s.n1])
    s.run("group set db PreferredOwners=n2 AutoFailbackType=Allow")
    s.run("group offline app")
    s.run("cluster maintenance resource:b")
    s.run("group online app --wait 0")
    s.await_running("db.n1 a.n1")
    wait_for("the preview names the restart", lambda: "'app' would restart" in s.run("whatif --start n2").stdout, 10)


def test_a_veto_of_the_only_other_node_delays_no_move(s):
    s.add("db", "n1")
    s.add("app", "n2", "ApartFrom=db")
    s.run("resource feedback app --node n1 --veto --seconds 3000")
    s.run("group move db n2")
    s.await_running("db.n2")


def test_a_move_waits_for_a_rival_whose_veto_expires(s):
    s.add("first", "n1")
    s.add("db", "n1")
    s.add("app", "n2", "ApartFrom=db Dependencies=first")
    s.run("group offline first")
    (s.folder / "db.start.waits").touch()
    s.run("resource feedback app --node n1 --veto --seconds 3")
    with ThreadPoolExecutor() as pool:
        move = pool.submit(s.run, "--wait 15 group move db n2", False)
        wait_for("app has the old node", lambda: s.n1.cluster.owner_of("app", s.n1) == "n1", 30)
        (s.folder / "db.start.waits").unlink()
        assert move.result().returncode != 0
    s.await_running("db.n2")


def test_a_provider_of_a_failed_resource_avoids_its_class(s):
    s.run("cluster set ClusterEnforcedAntiAffinity=1")
    s.add("a", "n1", "AntiAffinityClassNames=k", base="", top="Dependencies=base RestartAction=0")
    s.add("b", "n2", "AntiAffinityClassNames=k")
    s.run("resource fail top")
    s.await_running("base.n1 b.n2")
    s.run("resource offline base")
    s.run("group move b n1")
    s.run("resource online base")
    assert (s.folder / "base.n2.runs").exists()


def test_a_dependent_with_a_resource_in_maintenance_stops_afterwards(s):
    s.add("db", "n1")
    s.add("app", "n2", "Requires=db", a="", b="")
    s.run("cluster maintenance resource:a")
    s.run("group offline db")
    s.add("later", "n2")
    s.await_running("a.n2 b.n2 later.n2")
    s.run("cluster maintenance resource:a --off")
    s.await_running("later.n2")


def test_offline_fails_after_a_failed_stop_on_an_absent_node(s):
    s.add("db", "n2")
    (s.folder / "db.stop.fails").touch()
    assert s.run("group move db n1", False).returncode != 0
    s.n2.kill_service_and_monitors()
    s.n1.cluster.wait_members([s.n1])
    assert "may still run" in s.run("group offline db", False).stderr


def test_a_restart_leaves_no_request_for_a_stopped_resource(s):
    s.add("db", "n1", db="", x="", y="Dependencies=x")
    s.run("resource offline x")
    s.run("group restart db")
    s.add("app", "n2", "Requires=db")
    s.run("resource online x")
    s.await_running("db.n1 x.n1 y.n1 app.n2")
    assert s.order() == ["start x", "start y"]


def test_one_instance_satisfies_group_online(s):
    s.add("cache", None, "Parallel=1")
    s.run("group offline cache")
    s.run("group online cache@n2")
    s.add("app", None, "Requires=cache")
    s.await_running("cache.n2 app.n2")


def test_a_rollback_names_the_groups_that_it_stops(s):
    s.add("db", "n1")
    s.add("app", "n2", "Requires=db")
    sequence = s.n1.status()["quorum"]["last_sequence"]
    s.run("group set app Requires=")
    s.run("resource offline db")
    assert "should be online" not in str(s.n1.status()["warnings"])
    result = s.run(f"rollback {sequence}")
    assert "resource 'app' stops, because the required group 'db' is offline" in result.stdout + result.stderr


def test_a_shutdown_reports_a_failed_stop(s):
    s.add("db", "n1")
    (s.folder / "db.stop.fails").touch()
    assert "may still be running" in s.run("cluster shutdown", False).stderr


def test_a_shutdown_names_an_absent_node(s):
    s.lose_n2()
    result = s.run("cluster shutdown")
    assert "'n2' is not a member" in result.stdout + result.stderr


def test_a_failed_service_that_was_started_in_maintenance_runs_once(s):
    s.add("db", "n1", "FailoverThreshold=0", db="RestartThreshold=0")
    s.run("resource fail db")
    wait_for("the group has failed", lambda: s.n1.json("db", "get", "groups/db").get("Failed"))
    s.run("cluster maintenance group:db")
    (s.folder / "db.n1.runs").touch()
    s.run("cluster maintenance group:db --off")
    s.run("group move db n2")
    s.await_running("db.n2")


def test_a_blocked_group_displaces_no_rival(s):
    s.add("db", "n2", db="PossibleOwners=n2")
    s.add("app", "n2", "Requires=db")
    s.add("test", "n1", "ApartFrom=app")
    s.lose_n2()
    s.add("later", "n1")
    s.await_running("test.n1 later.n1")
    s.n2.power_on()
    s.await_running("db.n2 app.n1 test.n2 later.n1")


@pytest.mark.parametrize("first", ["db", "cache"])
def test_the_follower_of_a_stopped_leader_fails_over(s, first):
    s.add("cache", None, "Parallel=1")
    s.add("db", "n2", "Requires=cache")
    s.add("app", None, "SameNodeAs=db")
    s.run(f"group offline {first}")
    s.run("group offline cache")
    s.lose_n2()
    s.await_running("app.n1")


@pytest.mark.parametrize("properties, command", [("Parallel=1", "group offline db"), ("PreferredOwners=n1", "resource fail db")])
def test_a_blocked_group_leaves_its_node_to_a_rival(s, properties, command):
    s.add("db", None, properties, db="RestartAction=0")
    s.add("app", "n1", "Requires=db")
    s.add("test", "n2", "ApartFrom=app")
    s.run(command)
    s.await_running("test.n2")
    s.lose_n2()
    s.await_running("test.n1")


def test_a_dependent_returns_although_a_resource_may_not_restart(s):
    s.add("db", "n1", db="", x="")
    s.add("app", "n1", "Requires=db")
    s.run("resource offline x")
    s.run("resource set x PossibleOwners=n2")
    s.run("group online db", False)
    s.run("--wait 0 resource restart x")
    s.add("later", "n1")
    s.await_running("db.n1 app.n1 later.n1")


def test_a_blocked_group_keeps_no_restart_request(s):
    s.add("db", "n1")
    s.add("app", "n1", "Requires=db")
    s.run("group offline db")
    assert s.run("--wait 1 group restart app", False).returncode == 4
    assert "RestartRequest" not in s.run("db get resources/app").stdout


@pytest.mark.parametrize("properties, change", [("Parallel=1", "x PossibleOwners=n1"), ("", "db Dependencies=x")])
def test_a_changed_resource_names_the_groups_that_stop(s, properties, change):
    s.add("db", None, properties, db="", x="")
    s.add("app", "n2", "Requires=db")
    s.run("resource offline x")
    assert "'app'" in s.run(f"resource set {change}").stdout


def test_a_changed_virtual_ip_warns_of_the_configuration_of_its_services(s):
    s.run("group create g PersistentState=0")
    create(s.n1, "ip", "g", "ip-address", "Address=10.99.0.1", "PrefixLength=24")
    create(s.n1, "db", "g", "script", f"Script={s.script}", "Dependencies=ip")
    for warns in (True, False):
        done = s.run("resource set ip Address=10.99.0.2")
        assert ("'db' may name the old address 10.99.0." in done.stdout + done.stderr) == warns


def test_a_forced_deletion_names_the_removed_relations(s):
    s.add("db", "n1")
    s.add("app", "n1", "Requires=db")
    s.run("group offline db")
    assert "Requires of group 'app'" in s.run("group delete db --force").stdout
