"""A node keeps its own routes when its group uses the virtual IP as a source address, or has the agent Route."""
import contextlib

import pytest
from hosts import CLIENT_ADDRESS, Host, Site
from services import Nginx
from support import run, wait_for

pytestmark = pytest.mark.long

ADDRESS, REMOTE = Nginx.address, "203.0.113.9"


def primitive(name: str, agent: str, **parameters: str) -> str:
    pairs = "".join(f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>' for key, value in parameters.items())
    return (f'<primitive id="{name}" class="ocf" provider="heartbeat" type="{agent}"><instance_attributes id="{name}-values">{pairs}</instance_attributes>'
            f'<operations><op id="{name}-monitor" name="monitor" interval="2"/></operations></primitive>')


SOURCE = primitive("source", "IPsrcaddr", ipaddress=ADDRESS, cidr_netmask="24")
ROUTE = primitive("route", "Route", destination="203.0.113.0/24", gateway=CLIENT_ADDRESS, source=ADDRESS)


def import_group(site: Site, agents: str, prefix: str) -> None:
    address = primitive("address", "IPaddr2", ip=ADDRESS, cidr_netmask=prefix, nic="eth0")
    site.each("hostname >/var/www/html/index.html")
    site.nodes[0].write("/root/cib.xml", f"""<cib validate-with="pacemaker-3.0"><configuration>
        <crm_config><cluster_property_set id="options"><nvpair id="stonith" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
        <resources><group id="web">{address}{agents}<primitive id="server" class="systemd" type="nginx"/></group></resources>
        <constraints/></configuration></cib>""")
    site.nodes[0].sh("cd /root; holdfast import pacemaker cib.xml --output web.toml; holdfast apply --merge --yes web.toml\n"
                     "holdfast group online web --node n1")


@contextlib.contextmanager
def pulled_cable(node: Host):
    link = "nsenter", f"--target={node.site.init.pid}", "--net", "ip", "link", "set", node.name
    run(*link, "down")
    yield
    run(*link, "up")


@contextlib.contextmanager
def pause(node: Host):
    (node.cgroup / "cgroup.freeze").write_text("1")
    yield
    (node.cgroup / "cgroup.freeze").write_text("0")


@contextlib.contextmanager
def crash(node: Host):
    node.sh("systemctl kill --signal=KILL --kill-whom=main holdfastd")
    yield


def routes(site: Site) -> list[str]:
    return site.each("ip route")


@pytest.mark.parametrize("agents, prefix", [(SOURCE, "24"), (SOURCE, "32"), (ROUTE, "24"), (SOURCE + ROUTE, "24")],
                         ids=["IPsrcaddr", "IPsrcaddr-32", "Route", "both"])
def test_an_imported_group_leaves_the_routes_of_each_node_as_they_were(site, agents, prefix):
    web, before = Nginx(site), routes(site)
    import_group(site, agents, prefix)
    site.nodes[0].sh("holdfast group move --no-hold web n2")
    assert routes(site)[0] == before[0]
    for fault in pulled_cable, pause, crash:
        web.await_protected()
        owner = web.owner()
        (standby,) = set(site.nodes) - {owner}
        wait_for("the owner sends from the virtual IP", lambda: f"src {ADDRESS} " in owner.sh(f"ip route get {REMOTE}"))
        with fault(owner):
            if fault is not crash:  # After a crash, the group may start on the same node.
                wait_for("the standby serves", lambda: web.page() == standby.name, 60, 0.3)
        wait_for("both nodes are up", lambda: {node["state_text"] for node in owner.status()["nodes"]} == {"Up"}, 60, 0.3)
        site.await_witnesses()
        web.await_served()
        owner.sh("holdfast group offline web")
        assert routes(site) == before, fault.__name__
        owner.sh("holdfast group online web")


def test_ipsrcaddr_is_refused_for_a_virtual_ip_and_a_stored_pair_gets_a_warning(site):
    Nginx(site).protect()
    n1, before = site.nodes[0], site.nodes[0].sh("ip route")
    done = n1.run(f"holdfast resource create source --group web --type ocf-agent Agent=ocf:heartbeat:IPsrcaddr Parameters=ipaddress={ADDRESS}")
    assert done.returncode == 1 and "holdfast resource set web-ip SourceAddress=1" in done.stderr
    assert n1.sh("ip route") == before

    n1.write("/root/source.toml", f'[resources.source]\nGroup = "web"\nType = "ocf-agent"\nAgent = "ocf:heartbeat:IPsrcaddr"\n'
                                  f'Parameters = ["ipaddress={ADDRESS}", "cidr_netmask=24"]\nDependencies = ["web-ip"]\n')
    assert "IPsrcaddr" in n1.sh("holdfast apply --merge --yes /root/source.toml 2>&1")
    assert "holdfast resource set web-ip SourceAddress=1" in n1.run("holdfast status").stdout
    n1.sh("holdfast backup create /root/backup; holdfast resource offline source; holdfast --yes resource delete source\n"
          "holdfast resource set web-ip SourceAddress=1")
    assert not [warning for warning in n1.status()["warnings"] if "IPsrcaddr" in warning]
    n1.sh("holdfast group offline web; holdfast --yes backup restore /root/backup")
    assert [warning for warning in n1.status()["warnings"] if "IPsrcaddr" in warning]
