"""The Debian package and the RPM pass the checks of their distributions, and have the same files."""
import pathlib
import subprocess

import pytest
from firewall.core.io.service import service_reader

HERE = pathlib.Path(__file__).resolve().parent


def output(*command) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_lintian_finds_no_error(debs):
    print(output("lintian", "--allow-root", "--fail-on", "error", *debs))


def test_rpmlint_finds_no_error(rpms):
    print(output("rpmlint", "--rpmlintrc", HERE.parents[1] / "packaging/rpm/rpmlintrc", *rpms))


@pytest.mark.parametrize("index", [0, 1], ids=["cockpit-holdfast", "holdfast"])
def test_both_formats_have_the_same_files(debs, rpms, index):
    in_deb = {line.split()[5][1:] for line in output("dpkg-deb", "-c", debs[index]).splitlines() if line[0] != "d"}
    in_rpm = {line.split()[1] for line in output("rpm", "-qp", "--qf", "[%{FILEMODES:perms} %{FILENAMES}\n]", rpms[index]).splitlines()
              if line[0] != "d"}
    assert in_rpm == {"/usr" + path if path.startswith("/lib/") else path for path in in_deb if not path.endswith("/changelog.gz")}


@pytest.mark.parametrize("helper", ["holdfast-monitor", "holdfast-alert", "holdfast-dbus", "holdfast-metrics"])
def test_the_released_path_leads_to_libexec(unpacked, helper):
    assert (unpacked / "usr/lib/holdfast" / helper).resolve(strict=True) == unpacked / "usr/libexec/holdfast" / helper


def test_units_start_programs_that_selinux_lets_systemd_start(unpacked):
    programs = [line.split("=")[1].split()[0] for unit in unpacked.glob("lib/systemd/system/*.service") for line in unit.read_text().splitlines()
                if line.startswith("ExecStart=")]
    assert len(programs) >= 6
    for program in set(programs) - {"/bin/sh"}:  # The policy lets systemd start the shell.
        assert program.startswith(("/usr/bin/", "/usr/sbin/", "/usr/libexec/")) and (unpacked / program[1:]).is_file(), program


def test_firewalld_reads_the_services(unpacked):
    directory = str(unpacked / "usr/lib/firewalld/services")
    assert sorted(service_reader("holdfast.xml", directory).ports) == [("7420", "tcp"), ("7420", "udp"), ("7422", "tcp")]
    assert service_reader("holdfast-witness.xml", directory).ports == [("7422", "tcp")]
    assert service_reader("holdfast-metrics.xml", directory).ports == [("7421", "tcp")]
