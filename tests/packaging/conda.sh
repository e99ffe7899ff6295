#!/bin/sh
# conda.sh DIRECTORY PACKAGE...: installs packages from conda-forge into DIRECTORY, unless they are already there.
set -eu
prefix=$1
shift
[ "$(cat "$prefix/requested" 2>/dev/null)" != "$*" ] || exit 0
if ! command -v micromamba >/dev/null; then
  echo "Cannot fetch $* from conda-forge: micromamba is not in PATH. Install micromamba, then run this part again." >&2
  exit 1
fi
rm -rf --one-file-system "$prefix"
micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@"
# These files make each program that the compiler links load its libraries from DIRECTORY.
rm -f "$prefix"/lib/gcc/*/*/specs
echo "$*" >"$prefix/requested"
