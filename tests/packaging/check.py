#!/usr/bin/python3
"""What is delivered beside the programs: unit file, maintainer scripts, completion, manual."""
import os
import pathlib
import re
import shutil
import subprocess
import sys

folder, manual_page, program = map(pathlib.Path, sys.argv[1:4])
problems = []


def run(*argv: str, **environment: str) -> subprocess.CompletedProcess:
    return subprocess.run(argv, capture_output=True, text=True, timeout=30, check=False, env=os.environ | environment)


unit = (folder / "holdfastd.service").read_text()
options = {line.split("=", 1)[0]: line.split("=", 1)[1] for line in unit.splitlines() if re.match(r"^[A-Z]\w+=", line)}
# A mount namespace of its own would hide the cluster's mounts from the host.
for name in ("PrivateMounts", "PrivateTmp", "PrivateDevices", "ProtectSystem", "ProtectHome", "ProtectKernelTunables",
             "ProtectKernelModules", "ProtectControlGroups", "ProtectKernelLogs", "ReadWritePaths", "ReadOnlyPaths",
             "InaccessiblePaths", "TemporaryFileSystem", "BindPaths", "RootDirectory", "DynamicUser", "ProtectProc"):
    if name in options:
        problems.append(f"holdfastd.service: {name} unshares the mount namespace")
for name, value in {"Type": "notify", "KillMode": "process", "Delegate": "yes", "LimitMEMLOCK": "infinity",
                    "RuntimeDirectory": "holdfast", "StateDirectory": "holdfast", "LogRateLimitIntervalSec": "0"}.items():
    if options.get(name) != value:
        problems.append(f"holdfastd.service: {name}={options.get(name)}, expected {value}")
if shutil.which("systemd-analyze"):
    for name in ("holdfastd.service", "holdfast-dbus.service", "holdfast-metrics.service", "holdfast-alert.service", "holdfast-drill.service",
                 "holdfast-drill.timer", "holdfast-backup.service", "holdfast-backup.timer", "holdfast-witness.service", "holdfast-watchdog.service"):
        for line in run("systemd-analyze", "verify", "--man=no", str(folder / name)).stderr.splitlines():
            # The program is not installed where this runs.
            if name in line and "not executable" not in line:
                problems.append(line)

hook = folder / "package-hook.in"
HELPER_RESTART = "holdfast-dbus.service holdfast-alert.service holdfast-metrics.service; do\n      ! systemctl --quiet is-active $unit || systemctl try-restart"
stopped = hook.read_text().split("stop_units() {")[1].split("\n}")[0]
for path in (*folder.glob("holdfast*.service"), *folder.glob("holdfast*.timer")):
    if path.name not in stopped:
        problems.append(f"{hook.name}: removal does not stop {path.name}")
for script in (hook, *folder.glob("debian/p*"), *folder.glob("rpm/p*")):
    if run("sh", "-n", str(script)).returncode != 0:
        problems.append(f"{script.name}: does not parse")
    if script.parent.name == "debian" and not script.stat().st_mode & 0o111:
        problems.append(f"{script.name}: not executable")
    for line in script.read_text().replace(HELPER_RESTART, "").splitlines():
        if re.match(r"\s*(systemctl|deb-systemd-invoke)\s+(re|try-re)?start", line) or "try-restart" in line:
            problems.append(f"{script.name}: restarts the service: {line.strip()}")
if run("bash", "-n", str(folder / "holdfast.bash-completion")).returncode != 0:
    problems.append("holdfast.bash-completion does not parse")
# The name of a group is text: completing it must neither carry it out nor let the line do so.
NAME = "$(touch made) `touch made`; x"
typed = run("bash", "-c", f"""
cd "$(mktemp -d)"
holdfast() {{ printf '%s\\n' "$NAME"; }}
source '{folder}/holdfast.bash-completion'
COMP_WORDS=(holdfast group show '') COMP_CWORD=3
_holdfast
eval "printf %s ${{COMPREPLY[0]}}"
ls""", NAME=NAME).stdout
if typed != NAME:
    problems.append(f"holdfast.bash-completion: the name {NAME!r} becomes {typed!r}")
known = run(str(program), "--complete", "").stdout.split()
page = manual_page.read_text()
for verb in known:
    if f'.SS "{verb}'.replace("-", r"\-") not in page:
        problems.append(f"holdfast.8 does not have {verb}")
if len(known) < 15:
    problems.append(f"holdfast --complete knows only {known}")
if shutil.which("man"):
    for name in ("holdfast.8", "holdfastd.8", "holdfast.toml.5"):
        manual = run("man", "--warnings", "-l", "-Tutf8", str(manual_page.with_name(name)))
        if manual.returncode != 0 or manual.stderr.strip():
            problems.append(f"{name}: {manual.stderr.strip()}")

print("\n".join(problems) or "packaging: fine")
sys.exit(bool(problems))
