"""The linters report planted mistakes, also after a clean result was cached."""
import clang_tidy
import javascript
import pytest
import rule_names
import wording
from lint_scope import EXEMPTIONS, exemption_problems, git

MISTAKE = "#include <string>\ninline auto twice(std::string a) { auto b = std::move(a); return a + b; }\n"


@pytest.fixture
def check(tmp_path):
    (tmp_path / "a.cc").write_text('#include "a.h"\n')

    def run(header, covered=("a.cc", "a.h")):
        (tmp_path / "a.h").write_text(header)
        tidy = clang_tidy.ClangTidy(tmp_path, {str(tmp_path / name) for name in covered}, cache=tmp_path)
        return tidy.check(str(tmp_path / "a.cc"), ["-std=c++23"])
    return run


def test_a_changed_header_is_checked_again(check):
    assert not check("").cached
    assert check("").cached
    for _ in range(2):
        assert "bugprone-use-after-move" in check(MISTAKE).findings


def test_a_header_is_checked_when_it_loses_its_exemption(check):
    assert not check(MISTAKE, covered=["a.cc"]).findings
    assert "bugprone-use-after-move" in check(MISTAKE).findings


def test_code_that_a_library_macro_declares_is_checked(check):
    result = check("#include <gtest/gtest.h>\nTEST(A, B) { std::string a; if (a.size() == 0) return; }\n")
    assert "readability-container-size-empty" in result.findings


def test_only_new_javascript_needs_types(tmp_path):
    (tmp_path / "old.js").write_text("export function old(a) { return a; }\n")
    (tmp_path / "new.js").write_text('import { old } from "./old.js";\nexport function f(a, unused) { return old(a); }\n')
    found = javascript.findings(tmp_path, ["old.js", "new.js"], {"old.js"})
    assert "no-unused-vars" in found and "TS7006" in found and "old.js" not in found


def test_the_exemption_list_follows_moves_and_never_grows(tmp_path):
    listing = tmp_path / EXEMPTIONS
    listing.parent.mkdir(parents=True)
    listing.write_text("old.cc\n")
    git(tmp_path, "init", "-q")
    git(tmp_path, "add", ".")
    git(tmp_path, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qm", "Add the list")
    for name in "moved.cc", "new.cc":
        (tmp_path / name).touch()
    assert "old.cc does not exist" in exemption_problems(tmp_path)[0]
    listing.write_text("moved.cc\n")
    assert not exemption_problems(tmp_path)
    listing.write_text("moved.cc\nnew.cc\n")
    assert "grown" in exemption_problems(tmp_path)[0]


@pytest.mark.parametrize("name, source, exempt, count", [
    ("a.cc", 'fail("it runs programs");', True, 1),
    ("a.cc", 'fail("the patch goes "\n"on");', True, 1),
    ("a.cc", "int kill_patience;", False, 1),
    ("a.cc", "int kill_patience;", True, 0),
    ("a.md", "Nobody reads `obstacles`.", False, 1)])
def test_retired_wording(name, source, exempt, count):
    assert len(wording.problems(name, source, exempt)) == count


@pytest.mark.parametrize("source, count", [
    ("//   Q1  Another rule.", 1),
    ("// - Q1 Another rule.", 1),
    ("//   Q11  Another rule.", 0),
    ("//   U1  A rule.\n//   U1  Another rule.", 1),
    ("// Q1: A reference.\n// Q1 holds here.\nint a;  // Q1", 0)])
def test_duplicate_rule_names(source, count):
    assert len(rule_names.problems({"a.h": "//   Q1  A rule.", "b.h": source})) == count
