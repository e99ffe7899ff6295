"""Runs the console blocks of a guide on two lab machines, and compares the output with the page."""
import re
import shlex

from holdfast_lab import config

MANUAL_SETUP = "../reference/manual-setup.md"
MANUAL_CLUSTER = ("Attach the shared disks", "Install Holdfast and its kernel module", "Create the cluster", "Arm the watchdog")
PINGS = "Shorten the pings of a Linux target"
#: Emulated machines pause, as in the tuning guide. Frequent heartbeats would leave them no time for their services.
SLOW_SSH = "--ssh ConnectTimeout=120"
SLOW_SETUP = f"{SLOW_SSH} --set HeartbeatTimeoutMs=8000 --set HeartbeatIntervalMs=250 --set UpdateTimeoutMs=30000"
#: These commands run on a terminal. A guide shows each answer after its question, or else the answer is y.
ASKING = ("holdfast setup", "holdfast group create", "holdfast group prepare")
QUESTION = re.compile(r"(\(--[a-z-]+\): |\[y/N\] |press Enter: ?)")
POWER_CUT = "echo o >/proc/sysrq-trigger"
#: A reader repeats these commands until they show the result.
POLLED = ("holdfast node list", "holdfast group list", "holdfast cluster check", "lsblk")
#: Guests have no Internet, so their packages are preinstalled. These units would start at a real installation.
UNITS = {"postgresql": "postgresql", "mariadb-server": "mariadb", "nginx": "nginx", "multipath-tools": "multipathd", "nfs-kernel-server": "nfs-server"}


def read_guide(page, section=""):
    text = (config.REPOSITORY / "docs/guides" / page).read_text().replace("\\\n", "")
    return text.partition(f"\n## {section}\n")[2].partition("\n## ")[0] if section else text


def inline_commands(page, section):
    """Maps the number of each step to its first code span, or to None. This suits a section without console blocks."""
    found = re.findall(r"^(\d+)\. [^`\n]*(?:`([^`]+)`)?", read_guide(page, section), re.MULTILINE)
    return {int(number): command or None for number, command in found}


def steps(page, section=""):
    """Yields the prompt, the command and the expected lines of each step of the page, or of one section."""
    text = read_guide(page, section)
    text = text.replace("192.0.2.", "10.77.1.").replace("198.51.100.", "10.77.2.").replace("headers-amd64", "headers-cloud-amd64")
    text = re.sub(r"\b15\b", str(config.POSTGRESQL), text)
    for block in re.findall(r"```console\n(.*?)```", text, re.DOTALL):
        parts = re.split(r"^ *(n1|n2|both|array)# (.*)\n", block, flags=re.MULTILINE)
        for prompt, command, output in zip(parts[1::3], parts[2::3], parts[3::3]):
            yield prompt, command, output.strip().splitlines()


def has_line(output, expected):
    pattern = ".*".join(re.escape(" ".join(part.split())) for part in expected.replace("TOKEN", "...").split("..."))
    return any(re.fullmatch(pattern, " ".join(line.split())) for line in output.splitlines())


def show_progress(_, data):
    print(data.decode(errors="replace"), end="")


def on_terminal(node, command, answers):
    """Returns the screen, with each answer after its question."""
    script = shlex.quote("stty cols 200; " + command)
    status, output, _ = node.run(f"script -E never -qec {script} /dev/null", timeout=1800, on_output=show_progress,
                                 stdin="".join(f"{answer}\n" for answer in answers).encode())
    assert status == 0, output
    remaining = iter(answers)
    return QUESTION.sub(lambda question: f"{question[0]}{next(remaining)}\n", output.replace("\r", ""))


class Reader:
    """With `has_packages`, the nodes have all packages, so setup skips its plan for them."""

    def __init__(self, lab, has_packages=True):
        self.lab, self.has_packages = lab, has_packages
        self.token = ""

    def follow(self, page, section=""):
        n1, n2 = self.lab.nodes
        found = list(steps(page, section))
        assert found, f"{page} has no commands"
        for prompt, command, expected in found:
            if prompt == "array":
                self.on_array(command, expected)
                continue
            nodes = {"n1": [n1], "n2": [n2], "both": [n1, n2]}[prompt]
            if command.startswith("apt"):
                self.lab.each(lambda node: self.apt(node, command), nodes)
            else:
                for node in nodes:
                    self.step(node, command, expected)

    def on_array(self, command, expected):
        storage = self.lab.storage
        for initiator in storage.initiators:
            output = storage.administer(command.replace("TARGET", storage.iqn).replace("INITIATOR", initiator))
            assert all(has_line(output, line) for line in expected), f"'{command}' did not print {expected}:\n{output}"

    def apt(self, node, command):
        node.check(f"cd /root && DEBIAN_FRONTEND=noninteractive {command} -y", timeout=1200)
        for package in UNITS.keys() & command.split():
            node.check(f"systemctl enable --now {UNITS[package]}", timeout=300)

    def step(self, node, command, expected):
        if not node.running:
            node.boot()
        if command == POWER_CUT:
            node.check("sync -f /", timeout=120)  # A reader is slow enough for the system disk to be written.
            node.power_cut()
        elif command.startswith(POLLED):
            config.wait_for(command, lambda: self.type(node, command, expected), 180, 2)
        else:
            self.type(node, command, expected)
        if "cluster create" in command:  # Emulated machines pause, as in the tuning guide.
            node.check("holdfast cluster set HeartbeatTimeoutMs=5000 UpdateTimeoutMs=20000", timeout=60)

    def type(self, node, command, expected):
        if command.startswith("holdfast setup"):
            command += " " + SLOW_SETUP
            if self.has_packages:
                command = re.sub(r" --package \S+", "", command)
                expected = re.sub(r"These steps install packages.*press Enter:\n", "", "\n".join(expected), flags=re.DOTALL).splitlines()
            else:
                command = "cd /root && " + command
        if "--move-data" in command:
            command += f" {SLOW_SSH} --wait 600"
        if command.removeprefix("cd /root && ").startswith(ASKING) and "--yes" not in command:
            output = on_terminal(node, command, [QUESTION.split(line)[-1] for line in expected if QUESTION.search(line)] or ["y", "y"])
        else:
            output = node.check("exec 2>&1; " + command.replace("-T TARGET", f"-T {self.lab.storage.iqn}").replace("TOKEN", self.token), timeout=300)
        print(f"{node.name}# {command}\n{output}")
        if "node add" in command:
            self.token = re.search(r"holdfast cluster join (\S{20,})", output)[1]
        for line in expected:
            assert has_line(output, line), f"'{command}' did not print '{line.strip()}':\n{output}"
        return True
