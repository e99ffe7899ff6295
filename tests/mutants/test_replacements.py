"""A replacement changes a program only while its mutant is active, and a stale replacement is reported."""
import subprocess

import pytest
from replacements import MutantError, mutated_files, read_mutants, write_copy

PROGRAM = """\
#include <cstdio>
int main() {
  int total = 1 +
              2;
  total *= 10;
  std::printf("%d", total);
}
"""
MUTANTS = """\
whole: Replaces an expression that spans two lines.
  in a.cc
  - total = `1 + 2`;
  + 4

nested: Replaces a part of the same expression.
  in a.cc
  - total = `1` +
  + 5

removed: Removes a statement.
  in a.cc
  - `total *= 10;`
  + ;

inserted: Inserts before that statement.
  in a.cc
  - `` total *= 10;
  + ++total; ++total;
"""


def apply(root, mutants):
    (root / "a.cc").write_text(PROGRAM)
    (root / "faults.txt").write_text(mutants)
    return mutated_files(read_mutants(root), root)


@pytest.fixture
def source(tmp_path):
    subprocess.run(["git", "init", "-q", tmp_path / "source"], check=True)
    return tmp_path / "source"


def test_one_program_has_every_mutant(source, tmp_path):
    copy = tmp_path / "copy"
    write_copy(apply(source, MUTANTS), copy, source)
    subprocess.run(["g++", "-std=c++23", "-Wall", "-Werror", "a.cc"], cwd=copy, check=True)

    def run(**environment):
        return subprocess.run([copy / "a.out"], env=environment, capture_output=True, text=True)

    assert run().stdout == "30"
    assert [run(HOLDFAST_MUTANT=name).stdout for name in ("none", "whole", "nested", "removed", "inserted")] == ["30", "40", "70", "3", "50"]
    assert run(HOLDFAST_MUTANT="unknown").returncode == 2
    assert (source / "a.cc").read_text() == PROGRAM


def test_the_copy_is_updated_incrementally(source, tmp_path):
    copy, changed = tmp_path / "copy", apply(source, MUTANTS)
    (source / "old.cc").touch()
    write_copy(changed, copy, source)
    written_at = (copy / "a.cc").stat().st_mtime_ns
    (source / "old.cc").rename(source / "new.cc")
    write_copy(changed, copy, source)
    assert sorted(path.name for path in copy.glob("*.cc")) == ["a.cc", "new.cc"]
    assert (copy / "a.cc").stat().st_mtime_ns == written_at


@pytest.mark.parametrize("old, new, problem", [
    ("`1 + 2`", "`1 + 3`", "faults.txt:3: .* 0 times"),
    ("total = `1 + 2`;", "`total`", "3 times"),
    ("total = `1 + 2`;", "`tot`", "0 times"),
    ("total = `1` +", "`total = 1` +", "overlaps"),
    ("in a.cc", "in b.cc", "b.cc does not exist"),
    ("  + 4\n", "", "must follow"),
    ("`1 + 2`", "1 + 2", "malformed"),
    ("nested:", "whole:", "repeats"),
    ("nested:", "empty: Has no replacement.\nnested:", "no replacement"),
])
def test_a_bad_replacement_is_reported(tmp_path, old, new, problem):
    with pytest.raises(MutantError, match=problem):
        apply(tmp_path, MUTANTS.replace(old, new))
