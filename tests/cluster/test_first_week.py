"""The status prints the lines that docs/guides/first-week.md shows."""
import re

import pytest
from hfcluster import ROOT, wait_for
from scenario import make_group
from test_witnesses import shut_down
from witnesses import WitnessCluster, set_witnesses

pytestmark = pytest.mark.long


def test_the_first_week():
    examples = re.findall(r"^(n\d)# holdfast status\n(.*?)```", (ROOT / "docs/guides/first-week.md").read_text(), re.MULTILINE | re.DOTALL)

    def expect_next_example():
        name, lines = examples.pop(0)
        pattern = ".*".join(map(re.escape, lines.split("…")))
        try:
            wait_for(lines, lambda: re.match(pattern, c.node(name).cli("status", check=False).stdout), 60, 0.3)
        finally:
            print(c.node(name).cli("status", check=False).stdout)

    def expect_recovery():
        wait_for("db is protected again", lambda: "db is protected.\n" in n1.cli("status", check=False).stdout, 90, 0.3)

    with WitnessCluster(2, quorum="lun") as c:
        n1, n2 = c.nodes
        set_witnesses(n1, "node:n1", "node:n2", c.target.url)
        make_group(c, "db", 100)
        n1.cli("resource", "create", "db-disk", "--group", "db", "--type", "physical-disk", f"Device={c.target.add_lun(2, 16)}")
        if c.owner_of("db", n1) != "n1":
            n1.cli("group", "move", "db", "n1")
        expect_next_example()
        n1.power_loss()
        expect_next_example()
        n1.power_on()
        expect_recovery()
        n2.stop()
        expect_next_example()
        n2.start()
        expect_recovery()
        c.target.freeze()
        expect_next_example()
        c.target.thaw()
        expect_recovery()
        shut_down(c)
        n2.witness.kill()
        n1.start()
        expect_next_example()
        n2.start()
        expect_recovery()
        for node in c.nodes:
            node.power_loss()
        c.target.freeze()
        n1.power_on()
        expect_next_example()
        c.target.thaw()
        n2.power_on()
        expect_recovery()
    assert not examples
