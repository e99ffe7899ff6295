"""Runs clang-tidy on one file, and caches clean results by content."""
import dataclasses
import hashlib
import json
import os
import pathlib
import shlex
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "holdfast/lint"
CONFIG = HERE.parents[1] / ".clang-tidy"
#: Other releases have different checks.
RELEASE = "22"
CLANG, CLANG_TIDY = f"clang++-{RELEASE}", f"clang-tidy-{RELEASE}"
LIBRARIES = HERE / "libraries.h"
PLUGIN_SOURCE = HERE / "skip_libraries.cc"
PLUGIN_FLAGS = ["-std=c++23", "-isystem", f"/usr/lib/llvm-{RELEASE}/include"]


def digest(*parts: object) -> str:
    return hashlib.sha256(repr(parts).encode()).hexdigest()


def version() -> str:
    return subprocess.check_output([CLANG_TIDY, "--version"], text=True).split("version ")[1].split()[0]


def build_plugin() -> pathlib.Path:
    plugin = CACHE / f"{digest(version(), PLUGIN_SOURCE.read_bytes())}.so"
    if not plugin.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        partial = plugin.with_suffix(f".{os.getpid()}")
        subprocess.run([CLANG, *PLUGIN_FLAGS, "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", PLUGIN_SOURCE, "-o", partial], check=True)
        partial.rename(plugin)
    return plugin


def precompile_libraries(output: pathlib.Path, flags: list[str]) -> None:
    subprocess.run([CLANG, *flags, "-xc++-header", "-fpch-instantiate-templates", LIBRARIES, "-o", output], check=True)


@dataclasses.dataclass
class Result:
    inputs: list[str]  # the file and every header that it includes
    findings: str = ""
    cached: bool = False


class ClangTidy:
    """Reports findings in the `covered` files (absolute paths). Use one instance per run: it hashes each input only once."""

    def __init__(self, root: pathlib.Path, covered: set[str], cache: pathlib.Path = CACHE) -> None:
        self.root, self.covered, self.cache = root, covered, cache
        self.plugin = build_plugin()
        self.tool_digest = digest(self.plugin.name, CONFIG.read_bytes(), pathlib.Path(__file__).read_bytes())
        self.digests: dict[str, str] = {}

    def file_digest(self, name: str) -> str:
        if name not in self.digests:
            self.digests[name] = digest(pathlib.Path(name).read_bytes(), name in self.covered)
        return self.digests[name]

    def check(self, name: str, flags: list[str], precompiled: pathlib.Path | None = None) -> Result:
        scan = subprocess.run([CLANG, *flags, "-M", name], capture_output=True, text=True)
        if scan.returncode != 0:
            return Result([name], f"{name}: Cannot list the included files:\n{scan.stderr}")
        inputs = [os.path.realpath(word) for word in shlex.split(scan.stdout.replace("\\\n", ""))[1:]]
        # The key omits the checkout's location, so that several checkouts share the cache.
        marker = self.cache / digest(self.tool_digest, [flag.replace(str(self.root), "") for flag in flags], *map(self.file_digest, inputs))
        if marker.exists():
            return Result(inputs, cached=True)
        reported = json.dumps([{"name": path} for path in inputs if path in self.covered])
        done = subprocess.run([CLANG_TIDY, "--quiet", f"--load={self.plugin}", f"--config-file={CONFIG}", "--header-filter=.*",
                               f"--line-filter={reported}", name, "--", *flags, *(["-include-pch", precompiled] if precompiled else [])],
                              capture_output=True, text=True)
        if done.returncode != 0:
            return Result(inputs, f"{done.stdout}{done.stderr}{name}: clang-tidy exited with status {done.returncode}")
        marker.touch()
        return Result(inputs)
