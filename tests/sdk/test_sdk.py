"""The SDK as somebody outside has it: installed headers, the example built with them, and the conformance test, which
must also find what is wrong with a plug-in.  test_sdk.py BUILD"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

BUILD = pathlib.Path(sys.argv.pop(1)).resolve()


def conformance(plugin: pathlib.Path, *more: str) -> tuple[bool, dict[str, dict]]:
    done = subprocess.run([BUILD / "bin/holdfast", "--json", "resource-type", "test", plugin, "--cycles", "30", *more],
                          capture_output=True, text=True, timeout=120)
    report = json.loads(done.stdout)
    assert done.returncode == (0 if report["passed"] else 1), done.stderr
    return report["passed"], {c["check"]: c for c in report["checks"]}


class Sdk(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-sdk-"))
        self.addCleanup(shutil.rmtree, self.folder)

    def test_the_example_is_built_outside_of_the_tree_and_conforms(self):
        prefix = self.folder / "usr"
        subprocess.run(["cmake", "--install", BUILD, "--component", "sdk", "--prefix", prefix], check=True, capture_output=True)
        example = self.folder / "example"
        shutil.copytree(prefix / "share/doc/holdfast/example", example)
        environment = os.environ | {"PKG_CONFIG_PATH": str(prefix / "share/pkgconfig"), "CFLAGS": "-O2 -Wall -Wextra -Werror"}
        made = subprocess.run(["make", "install"], cwd=example, env=environment, capture_output=True, text=True)
        self.assertEqual(made.returncode, 0, made.stdout + made.stderr)
        plugin = prefix / "lib/holdfast/resources/marker-file.so"
        passed, checks = conformance(plugin, "--set", f"Path={self.folder}/marker")
        self.assertTrue(passed, checks)
        self.assertEqual(checks["nothing leaks"]["result"], "passed", checks)
        self.assertFalse((self.folder / "marker").exists())
        passed, checks = conformance(plugin)
        self.assertFalse(passed, "it needs a path")
        self.assertIn("Path", checks["open"]["text"])

    def test_what_is_wrong_is_found(self):
        plugin = BUILD / "tests/plugins/fault.so"
        passed, checks = conformance(plugin)
        self.assertTrue(passed, checks)
        for fault, check, says in (
                ("leak-memory online", "nothing leaks", "bytes of memory"),
                ("leak-descriptor open", "nothing leaks", "descriptors leaked"),
                ("leak-thread is_alive", "nothing leaks", "threads leaked"),
                ("block looks_alive", "looks_alive within 5 ms", "call takes 5"),
                ("garbage offline", "offline", "not terminated"),
                ("fail terminate", "terminate what never was online", "told to fail"),
                ("crash is_alive", "is_alive", "crashes in is_alive"),
                ("hang hold", "hold and release", "does not return in hold"),
                ("exit offline", "end", "exited with status 0")):
            with self.subTest(fault):
                passed, checks = conformance(plugin, "--set", f"Fault={fault}", "--patience", "2")
                self.assertFalse(passed)
                self.assertEqual(checks[check]["result"], "failed", checks)
                self.assertIn(says, checks[check]["text"])


if __name__ == "__main__":
    unittest.main()
