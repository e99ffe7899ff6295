#!/usr/bin/env bash
# Sourced by ./run: installs packages and builds.
# shellcheck disable=SC2034  # the other files of ./run use the package lists

PACKAGES_BUILD=(build-essential ninja-build ccache pkg-config libasio-dev libssl-dev libiscsi-dev liburing-dev libnl-3-dev
  libnl-route-3-dev libsystemd-dev protobuf-compiler libprotobuf-dev libsqlite3-dev libncurses-dev libcivetweb-dev zlib1g-dev libexpat1-dev
  libcli11-dev nlohmann-json3-dev libtomlplusplus-dev libarchive-dev libblkid-dev libmount-dev libfmt-dev)
PACKAGES_BUILD_TESTS=(libgtest-dev libgmock-dev libboost-context-dev mold python3)
PACKAGES_LAB=(qemu-system-x86 qemu-block-extra qemu-utils libfaketime mmdebstrap squashfs-tools busybox-static cpio xz-utils kmod python3 iproute2 nftables
  e2fsprogs procps ovmf mtools)
PACKAGES_UNIT=(dbus dbus-user-session iproute2 nftables iputils-ping iputils-arping tgt sg3-utils e2fsprogs xfsprogs fdisk procps openssl
  bind9 bind9-dnsutils curl zstd acl)
PACKAGES_END_TO_END=(python3-pytest python3-pytest-xdist polkitd stress-ng time krb5-kdc krb5-admin-server snmp python3-aiosmtpd tmux ansible-core
  cockpit-ws cockpit-bridge cockpit-system chromium dpkg-dev file dkms pahole sparse btrfs-progs)
PACKAGES_LINT=(python3 python3-pytest git flake8 shellcheck clang-format clang-22 clang-tidy-22 libclang-22-dev llvm-22-dev)
PACKAGES_LONG=(spin clang-22 libclang-rt-22-dev llvm-22)
PACKAGES_PACKAGING=(python3-pytest dpkg-dev file lintian rpm rpmlint python3-firewall python3-apt ansible-core dkms pahole)
PACKAGES_FENCING=(fence-agents ipmitool openipmi)

COMMAND_LINE="./run $*"
export NINJA_STATUS="${NINJA_STATUS:-[%f/%t, %e s] }"

duration() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# Prints a heading with the time since ./run started.
say() { printf '\n== [%s] %s\n' "$(duration "$SECONDS")" "$*"; }

die() {
  echo "run: $*" >&2
  exit 2
}

need_root() {
  [ "$(id -u)" = 0 ] || die "Cannot ${1:-continue}: this step needs root. Run: sudo $COMMAND_LINE"
}

# Installs the given packages unless they are already installed.
install_packages() {
  local missing=() package installed log
  installed="$(dpkg-query -W -f=' ${Package}=${db:Status-Status} ')"
  for package in "$@"; do
    [[ $installed == *" $package=installed "* ]] || missing+=("$package")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  need_root "install ${missing[*]}"
  log="$(mktemp --tmpdir holdfast-packages.XXXXXX)"
  say "Installing ${#missing[@]} packages (log: $log)"
  apt-get update -qq
  if ! DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >"$log" 2>&1; then
    tail -20 "$log"
    echo "run: Cannot install the packages: apt-get failed. Read the log with: less $log" >&2
    exit 1
  fi
  rm "$log"
  # The tests start their own Cockpit. The installed service would open a port on this machine.
  if [[ " ${missing[*]} " == *" cockpit-ws "* && -d /run/systemd/system ]]; then systemctl disable --quiet --now cockpit.socket; fi
}

install_test_packages() {
  install_packages "${PACKAGES_BUILD[@]}" "${PACKAGES_BUILD_TESTS[@]}" "${PACKAGES_LAB[@]}" "${PACKAGES_UNIT[@]}" "${PACKAGES_END_TO_END[@]}" \
    "${PACKAGES_LINT[@]}"
}

# configure PRESET ON|OFF: configures build/PRESET with or without tests. Switching the tests on or off keeps the compiled objects.
configure() {
  local stamp="build/$1/configured-with-tests-$2"
  [ ! "$stamp" -nt CMakePresets.json ] || return 0
  command -v cmake >/dev/null || die "Cannot build: cmake is not in PATH. Install CMake 4.4 and GCC 16, then run: $COMMAND_LINE"
  rm -f "build/$1"/configured-with-tests-*
  cmake --preset "$1" -DBUILD_TESTING="$2" >/dev/null
  touch "$stamp"
}

compile() {
  say "Building $*"
  cmake --build --preset "$1" --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" ${2:+--target} "${@:2}"
}

# build PRESET [TARGET...]
build() {
  install_packages "${PACKAGES_BUILD[@]}" "${PACKAGES_BUILD_TESTS[@]}"
  configure "$1" ON
  compile "$@"
}

# Builds only the files that are installed.
build_product() {
  install_packages "${PACKAGES_BUILD[@]}"
  [ build/release/configured-with-tests-ON -nt CMakePresets.json ] || configure release OFF
  compile release programs
}

build_lab_images() {
  say "Preparing the virtual machine images (about two minutes the first time)"
  /usr/bin/python3 tests/lab/lab.py build-images
}

prepare_end_to_end() {
  need_root
  install_test_packages
  build release end_to_end
}
