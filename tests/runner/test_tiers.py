"""The long tier records its results and continues where it stopped. The tests run tiers.sh with fake parts in a scratch repository."""
import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/tidy"))
import part_groups  # noqa: E402

#: A part runs build/NAME.sh, if that file exists.
FAKE_RUN = f"""
set -euo pipefail
source {ROOT}/tests/runner/setup.sh
source {ROOT}/tests/runner/tiers.sh
need_root() {{ :; }}
install_test_packages() {{ :; }}
STANDARD_PARTS="quick A" LONG_PARTS=$'one A\\ntwo B\\nthree C'
for name in quick one two three; do
  eval "part_$name() {{ echo $name >>build/ran; if [ -e build/$name.sh ]; then source build/$name.sh; fi; }}"
done
run_tests "$@"
"""


class Repository:
    def __init__(self, path):
        self.path = path
        (path / "build").mkdir()
        (path / ".gitignore").write_text("/build/\n")
        self.git("init", "-q")
        self.first = self.commit()

    def git(self, *arguments):
        return subprocess.check_output(["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", *arguments], cwd=self.path, text=True).strip()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", "Change")
        return self.git("rev-parse", "--short=12", "HEAD")

    def script(self, part, text):
        (self.path / f"build/{part}.sh").write_text(text)

    def test(self, *arguments):
        """Returns whether `./run test ARGUMENTS` succeeded, and the parts that ran."""
        (self.path / "build/ran").write_text("")
        done = subprocess.run(["bash", "-c", FAKE_RUN, "run", *arguments], cwd=self.path, capture_output=True, text=True, start_new_session=True)
        self.output = done.stdout + done.stderr
        return done.returncode == 0, (self.path / "build/ran").read_text().split()


@pytest.fixture
def repository(tmp_path, monkeypatch):
    for name in "PYTEST_ADDOPTS", "GTEST_FILTER", "HOLDFAST_BUILD", "HOLDFAST_STAGE":
        monkeypatch.delenv(name, raising=False)
    return Repository(tmp_path)


def test_only_the_failed_part_runs_again(repository):
    repository.script("two", "false; true")
    assert repository.test("--long") == (False, ["one", "two", "three"])
    assert repository.test("--long", "--status") == (False, [])
    failure, total = repository.output.splitlines()
    assert failure.split()[:4] == ["two", "failed", "at", repository.first]
    assert total.startswith("2 of 3 ")
    repository.script("two", "true")
    assert repository.test("--long") == (True, ["two"])
    assert repository.test("--long") == (True, [])


def test_an_interrupted_run_continues_before_it_repeats_failures(repository):
    repository.script("one", "false")
    repository.script("two", "kill -KILL 0")  # the process group of this run
    assert repository.test("--long") == (False, ["one", "two"])
    repository.script("two", "true")
    assert repository.test("--long") == (False, ["two", "three", "one"])


def test_a_later_failure_replaces_a_pass(repository):
    assert repository.test("--long")[0]
    repository.script("one", "false")
    assert repository.test("--long", "--again") == (False, ["one", "two", "three"])
    assert repository.test("--long") == (False, ["one"])


def test_results_of_earlier_commits_count_only_on_request(repository):
    assert repository.test("one") == (True, ["one"])
    second = repository.commit()
    assert repository.test("two") == (True, ["two"])
    repository.commit()
    assert repository.test("--long", "--status") == (False, [])
    assert f"passed at {repository.first}" in repository.output and "0 of 3 " in repository.output
    assert repository.test("--long", "--since", repository.first) == (True, ["three"])
    assert repository.test("--long", "--since", second) == (True, ["one"])
    assert repository.test("--long") == (True, ["two"])
    assert repository.test("--long", "--since", "missing") == (False, [])


def test_a_pass_of_an_older_commit_does_not_hide_a_failure(repository):
    second = repository.commit()
    repository.script("one", "false")
    assert not repository.test("--long")[0]
    repository.script("one", "true")
    repository.git("checkout", "-q", repository.first)
    assert repository.test("one")[0]
    repository.git("checkout", "-q", second)
    assert repository.test("--long", "--since", repository.first) == (True, ["one"])


def test_tests_that_did_not_run_are_no_pass(repository, monkeypatch):
    repository.script("two", "echo 'SKIPPED [3] test_released.py:61: HOLDFAST_RELEASED is not set'")
    assert not repository.test("--long")[0]
    assert "incomplete at" in repository.output
    repository.script("two", "true")
    monkeypatch.setenv("PYTEST_ADDOPTS", "--collect-only")
    assert repository.test("--long") == (False, ["two"])
    monkeypatch.delenv("PYTEST_ADDOPTS")
    assert repository.test("--long") == (True, ["two"])


def test_a_failure_counts_although_the_source_changed_meanwhile(repository):
    assert repository.test("--long")[0]
    repository.script("one", "touch source; false")
    assert not repository.test("one")[0]
    (repository.path / "source").unlink()
    assert not repository.test("--long", "--status")[0]


def test_parts_after_a_commit_do_not_count_for_that_commit(repository):
    repository.script("one", "git -c user.name=Test -c user.email=test@example.org commit -q --allow-empty -m Later")
    assert not repository.test("--long")[0]
    assert "0 of 3 " in repository.output


def test_uncommitted_changes_are_another_version(repository):
    for content in "a", "b":
        (repository.path / "source").write_text(content)
        assert repository.test("--long") == (True, ["one", "two", "three"])
        assert repository.test("--long") == (True, [])
    (repository.path / "source").unlink()
    assert repository.test("--long", "--status") == (False, [])


def test_a_pass_does_not_count_if_the_source_changed_meanwhile(repository):
    repository.script("one", "touch source")
    assert repository.test("one")[0]
    (repository.path / "source").unlink()
    repository.script("one", "true")
    assert repository.test("--long") == (True, ["one", "two", "three"])


def test_a_part_with_arguments_and_the_standard_tier_are_not_recorded(repository):
    assert repository.test("one", "-k", "subset") == (True, ["one"])
    assert repository.test() == (True, ["quick"])
    assert not (repository.path / "build/long-results.txt").exists()


def test_every_listed_part_has_a_function():
    script = """source tests/runner/parts.sh
        cut -d' ' -f1 <<<"$STANDARD_PARTS"$'\\n'"$LONG_PARTS"$'\\n'"$EXTRA_PARTS" | while read -r part; do declare -F "part_${part//-/_}"; done"""
    assert "part_lab_failover" in subprocess.check_output(["bash", "-ec", script], cwd=ROOT, text=True).split()


def test_a_lab_file_without_a_part_is_reported(tmp_path):
    for name in "tests/lab", "tests/cluster", "tests/runner":
        (tmp_path / name).mkdir(parents=True)
    for name in "tests/cluster/bench.py", part_groups.GROUPS:
        shutil.copy(ROOT / name, tmp_path / name)
    for path in (ROOT / "tests/lab").glob("test_*.py"):
        (tmp_path / "tests/lab" / path.name).touch()
    (tmp_path / "tests/lab/test_nfs.py").rename(tmp_path / "tests/lab/test_renamed.py")
    missing, stale = part_groups.problems(tmp_path)
    assert "'renamed'" in missing and "'nfs'" in stale
