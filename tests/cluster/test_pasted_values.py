"""A pasted value is understood or refused with its cause, and no message reveals its password."""
import tomllib

import pytest
from hfcluster import ROOT
from witnesses import WitnessCluster

WWN = "60014051a2b3c4d5e6f708192a3b4c5d"


@pytest.fixture(scope="module")
def cluster():
    with WitnessCluster(1) as made:
        yield made


@pytest.fixture
def node(cluster):
    yield cluster.nodes[0]
    cluster.nodes[0].cli("--yes", "group", "delete", "t", "--force", check=False)


def create(node, template, *parameters):
    return node.cli("--yes", "group", "create", "t", "--template", f"{ROOT}/packaging/templates/{template}.toml", "Address=10.99.1.83",
                    *parameters, check=False)


def stored(node, resource, name):
    return tomllib.loads(node.cli("cluster", "export").stdout)["resources"][resource][name]


def apply_disk(node, file, device, *options):
    file.write_text(f'[groups.t]\nPersistentState = 0\n[resources.d]\nGroup = "t"\nType = "physical-disk"\nDevice = {device}\n')
    result = node.cli("--yes", "apply", "--merge", *options, str(file), check=False)
    return result.returncode, result.stdout + result.stderr


@pytest.mark.parametrize("typed", [f" naa.{WWN}\u00a0", f"naa.0x{WWN}", "naa." + bytes.fromhex(WWN).hex(":")])
def test_a_wwn_is_normalized(node, tmp_path, typed):
    assert apply_disk(node, tmp_path / "file", f'"{typed}"')[0] == 0
    assert stored(node, "d", "Device") == f"naa.{WWN}"
    assert "nothing to change" in apply_disk(node, tmp_path / "file", f'"{typed}"')[1]


@pytest.mark.parametrize("device, clients, cause", [(WWN[:-1], "*", "31 digits"), (WWN, "192.0.2.0/24(rw)", "Clients is not one")])
def test_a_mistyped_value_needs_force(node, device, clients, cause):
    refused = create(node, "nfs", f"Device=naa.{device}", f"Clients={clients}")
    assert refused.returncode == 1 and cause in refused.stderr, refused.stderr
    forced = create(node, "nfs", f"Device=naa.{device}", f"Clients={clients}", "--force")
    assert forced.returncode == 0 and cause in forced.stdout, forced.stdout + forced.stderr


def test_a_file_with_a_malformed_wwn_still_applies(node, tmp_path):
    code, text = apply_disk(node, tmp_path / "file", f'"naa.{WWN[:-1]}"')
    assert code == 0 and "Warning: the WWN" in text, text
    assert "30 digits" in node.cli("resource", "set", "d", f"Device=naa.{WWN[:-2]}", check=False).stderr
    node.cli("resource", "set", "d", f"Device=naa.0x{WWN} ")
    assert stored(node, "d", "Device") == f"naa.{WWN}"


@pytest.mark.parametrize("form", [r'"{}\r"', '["{}"]', '" {}"'])
def test_a_refusal_hides_the_login(node, tmp_path, form):
    code, text = apply_disk(node, tmp_path / "file", form.format("iscsi://user%Example-Secret@10.99.1.9/iqn.2026-01.org.example:t/1"), "--dry-run")
    assert code != 0 and "***@10.99.1.9" in text and "Example-Secret" not in text, text


@pytest.mark.parametrize("login", ["iscsi:/user%Example-Secret@", "user%Example-Secret@", "iscsi://user%Example-Secret/"])
def test_a_plan_hides_the_login_of_a_mistyped_url(node, login):
    done = create(node, "nfs", f"Device={login}10.99.1.9/iqn.2026-01.org.example:t/1", "Clients=10.99.1.0/24")
    assert "create resource 't-disk'" in done.stdout and "Example-Secret" not in done.stdout + done.stderr, done


def test_a_pasted_token_and_pin_name_the_witness(cluster, node):
    device = node.json("--config", str(node.config), "witness", "join", f"\u00a0 {cluster.add_outside().token()}")["device"]
    address, pin = device.rsplit("/", 1)
    assert f"is now on {device}" in node.cli("--yes", "quorum", "set", f"{address}/{pin.upper()} ").stdout
