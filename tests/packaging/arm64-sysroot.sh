#!/bin/bash
# arm64-sysroot.sh DIRECTORY PACKAGE...: unpacks the arm64 packages of this Debian release into DIRECTORY, unless they are already there.
set -euo pipefail
root=$1
[ "$(cat "$root/requested" 2>/dev/null)" != "${*:2}" ] || exit 0
rm -rf --one-file-system "$root"
mkdir -p "$(dirname "$root")"
mmdebstrap --quiet --mode=root --variant=extract --architectures=arm64 --include="${*:2}" --dpkgopt='path-exclude=/usr/share/doc/*' \
  "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$root" ${HOLDFAST_MIRROR:+"$HOLDFAST_MIRROR"}
# Absolute links would lead out of the directory.
find "$root" -type l -lname '/*' -printf '%l\0%p\0' | while IFS= read -rd '' target && IFS= read -rd '' link; do
  ln -sfnr "$root$target" "$link"
done
[ -e "$root/lib" ] || ln -s usr/lib "$root/lib"
echo "${*:2}" >"$root/requested"
