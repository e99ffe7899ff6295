#!/usr/bin/python3
"""Run clang-tidy on each C and C++ file that exempt.txt does not list. `./run lint` prepares build/dev and then runs this program."""
import argparse
import concurrent.futures
import json
import os
import re
import shlex
import sys
import time

import clang_tidy
from lint_scope import ROOT, exempt_files, project_files

BUILD = ROOT / "build/dev"
PRECOMPILED = BUILD / "libraries.pch"


def flags_for(name: str, commands: dict[str, str]) -> list[str]:
    """Translates GCC's command for clang. A file without a command, such as a header, uses the command of the nearest source."""
    if name == str(clang_tidy.PLUGIN_SOURCE):
        return clang_tidy.PLUGIN_FLAGS
    words = shlex.split(commands[max(commands, key=lambda source: len(os.path.commonprefix([source, name])))])
    flags = [word for before, word in zip(["", *words], words) if re.match(r"-(D|I|isystem)", word) or before == "-isystem"]
    language = ["-xc", "-std=gnu23"] if name.endswith(".c") else ["-xc++", "-std=c++23"]
    return [*language, *flags, "-isystem", str(BUILD / "generated"), "-Wno-everything"]


def check_files(tidy: clang_tidy.ClangTidy, names: set[str], commands: dict[str, str]) -> list[clang_tidy.Result]:
    def check(name: str) -> clang_tidy.Result:
        flags = flags_for(name, commands)
        return tidy.check(name, flags, PRECOMPILED if "-xc++" in flags else None)

    results, started = [], time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for result in pool.map(check, sorted(names)):
            results.append(result)
            if result.findings:
                print(result.findings, flush=True)
            if len(results) % 25 == 0:
                print(f"[{len(results)}/{len(names)}, {time.monotonic() - started:.0f} s] clang-tidy", flush=True)
    return results


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", action="store_true", help="Check the exempt files too")
    exempt = set() if parser.parse_args().all else exempt_files()
    commands = {entry["file"]: entry["command"] for entry in json.loads((BUILD / "compile_commands.json").read_text())}
    # The kernel module needs a kernel's build system. The lab checks the module with sparse.
    covered = {str(ROOT / name) for name in project_files("*.c", "*.cc", "*.h", "*.hpp", ":!kmod") if name not in exempt}
    clang_tidy.precompile_libraries(PRECOMPILED, flags_for(str(ROOT / "base/error.cc"), commands))
    tidy = clang_tidy.ClangTidy(ROOT, covered)
    results = check_files(tidy, {name for name in covered if name.endswith((".c", ".cc"))}, commands)
    unchecked_headers = covered.difference(*(result.inputs for result in results))
    results += check_files(tidy, unchecked_headers, commands)
    failed = sum(bool(result.findings) for result in results)
    print(f"lint: {len(covered)} files in {len(results)} runs, {sum(result.cached for result in results)} cached, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
