"""The life test with a fixed seed, its regression scripts, and its list of expected failures. See tests/life/README.md."""
from __future__ import annotations

import pathlib
import sys

import pytest
from hfcluster import ROOT, run

#: The result of these steps depends neither on placement nor on the order of concurrent commands. Check that again when the generator changes.
SEED, STEPS = 3, 30


def test_a_short_life_violates_no_rule():
    run(sys.executable, ROOT / "tests/life/life.py", "--steps", str(STEPS), "600", str(SEED), timeout=None)


@pytest.mark.long
@pytest.mark.parametrize("script", sorted((ROOT / "tests/life/scripts").glob("*.life")), ids=lambda path: path.stem)
def test_a_script_violates_no_rule(script: pathlib.Path):
    steps = run(sys.executable, ROOT / "tests/life/life.py", "--replay", script, timeout=None).stdout
    assert "exit 2:" not in steps and "there is no" not in steps, "a command of the script is misspelled"


@pytest.mark.long
@pytest.mark.parametrize("script", [pytest.param(path, id=path.stem) for path in sorted((ROOT / "tests/expected_failures").glob("*.life"))])
def test_a_listed_script_still_fails(script: pathlib.Path):
    run(sys.executable, ROOT / "tests/life/expected_failures.py", script, timeout=None)
