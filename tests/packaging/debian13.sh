#!/bin/sh
# debian13.sh [VERB...]: ./run VERB on Debian 13; without one what a release of Debian can break: the build, unit tests, and the package.
# Debian 13 lies in a folder of the lab's cache, what it builds in build/debian13. What runs there ends with this script.
set -eu
cd "$(dirname "$(readlink -f "$0")")/../.."
root="${HOLDFAST_CACHE:-/var/cache/holdfast-lab}/debian13"
mirror="${HOLDFAST_MIRROR:-http://deb.debian.org/debian}"
mkdir -p "$(dirname "$root")" build/debian13

exec 9>"$root.lock"
flock --nonblock 9 || { echo "debian13: waiting until nobody else uses $root"; flock 9; }

if [ ! -d "$root" ]; then
  echo "debian13: fetching it into $root"
  rm -rf --one-file-system "$root.new"
  if ! mmdebstrap --variant=minbase --mode=root --include=ca-certificates trixie "$root.new" "$mirror" 2>"$root.log"; then
    grep '^E:' "$root.log" | cut -c-200 >&2
    echo "debian13: cannot fetch Debian 13 from $mirror (HOLDFAST_MIRROR names another); the log is $root.log" >&2
    exit 1
  fi
  printf '#!/bin/sh\nexit 101\n' >"$root.new/usr/sbin/policy-rc.d"  # packages start no service of theirs
  chmod +x "$root.new/usr/sbin/policy-rc.d"
  mkdir "$root.new/holdfast"
  mv "$root.new" "$root"
fi
# The guests get their kernel from these sources, and the module needs its headers.
cat >"$root/etc/apt/sources.list" <<END
deb $mirror trixie main
deb $mirror trixie-updates main
deb ${HOLDFAST_SECURITY_MIRROR:-http://deb.debian.org/debian-security} trixie-security main
END
# Debian 13 reaches the network as this machine does, also behind a proxy with its own CA.
cp /etc/resolv.conf "$root/etc/resolv.conf"
[ ! -e /etc/ssl/certs/ca-certificates.crt ] || cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/"

# Debian 13 has an older GCC, CMake and Node.js than Holdfast needs. This GCC uses the headers and libraries of Debian 13.
tools="$root-tools"
tests/packaging/conda.sh "$tools" gxx_impl_linux-64=16 cmake=4.4 nodejs=26
mkdir -p "$root$tools"
ln -sf -t "$root/usr/local/bin" "$tools/bin/cmake" "$tools/bin/cpack" "$tools/bin/ctest" "$tools/bin/node" "$tools/bin/npm"
for compiler in cc c++; do
  printf '#!/bin/sh\nexec "%s" --sysroot=/ -idirafter /usr/include/x86_64-linux-gnu -B/usr/lib/x86_64-linux-gnu "$@"\n' \
    "$tools/bin/x86_64-conda-linux-gnu-$compiler" >"$root/usr/local/bin/$compiler"
  chmod +x "$root/usr/local/bin/$compiler"
done

unset HOLDFAST_RELEASED  # These packages need the libraries of Debian 12.

if [ $# = 0 ]; then
  # Scripts of packages would set parameters of the kernel, which is this machine's.
  set -- sh -ec 'rm -f build/release/*.deb; ./run test unit; ./run package
    exec unshare --mount sh -ec "mount --bind -o ro /sys /sys; mount --bind -o ro /proc/sys /proc/sys
      exec tests/packaging/install.sh build/release/holdfast_*.deb"'
else
  set -- ./run "$@"
fi
# The first process of a PID namespace ignores Ctrl-C: the shell stays the first one, and the command gets it. Tests enter mount namespaces,
# whose root has to be this Debian then: chroot would not do.
exec unshare --mount --pid --fork --kill-child sh -ec '
  root=$1 tools=$2; shift 2
  mount --bind "$root" "$root"
  mount -t proc proc "$root/proc"
  mount --rbind /sys "$root/sys"
  mount --rbind /dev "$root/dev"
  mount -t tmpfs tmpfs "$root/run"
  mount --bind "$tools" "$root$tools"
  mount --bind . "$root/holdfast"
  mount --bind build/debian13 "$root/holdfast/build"
  export HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  cd "$root"
  pivot_root . mnt
  umount --lazy /mnt
  cd /holdfast
  dpkg --configure -a || true  # what was interrupted; the rest is for apt
  "$@" || exit' sh "$root" "$tools" "$@"
