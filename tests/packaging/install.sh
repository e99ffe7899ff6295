#!/bin/sh
# install.sh PACKAGE: installs, upgrades and removes it in a Debian that is there for it (debian13.sh). A kernel waits there for the next start,
# which has to have the kernel module, and another that it cannot be built for, which may not hold up dpkg.
set -eu
[ ! -d /run/systemd/system ] || { echo "install.sh: this would remove the cluster of this machine: ./run test debian13" >&2; exit 2; }
package=$(readlink -f "$1")
export DEBIAN_FRONTEND=noninteractive
broken=/lib/modules/0-broken
rm -rf $broken  # of a run that was interrupted
fail() { echo "install.sh: $*" >&2; exit 1; }

check() {  # KERNELS-WITH-THE-MODULE STEP
  found=$(find /lib/modules -name 'holdfast.ko*' | wc -l)
  [ "$found" = "$1" ] || fail "after $2, $found kernels have the module instead of $1"
  [ -z "$(dpkg --audit)" ] || fail "after $2 dpkg is not content: $(dpkg --audit)"
}

apt-get install -y -qq --no-install-recommends dkms pahole linux-headers-cloud-amd64
kernels=$(find /lib/modules -mindepth 2 -maxdepth 2 -name build | wc -l)  # more than one after an upgrade of this Debian
trap 'rm -rf $broken' EXIT
mkdir -p $broken/build/include
printf 'modules clean:\n\tfalse\n' >$broken/build/Makefile

apt-get install -y -qq "$package"
check "$kernels" installation
holdfast version
apt-get install -y -qq --reinstall "$package"
check "$kernels" "an upgrade"
apt-get purge -y -qq holdfast
check 0 removal
[ -z "$(dkms status holdfast)" ] || fail "dkms still knows it"
echo "install.sh: installed, upgraded and removed"
