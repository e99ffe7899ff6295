#!/bin/bash
# Builds the programs in build/toolchain with an old CMake, compiler and glibc and a new Protobuf from conda-forge, without the optional
# parts. Then runs a cluster of these programs. The programs use the glibc of this machine, so only their symbol versions are checked.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
cache="${HOLDFAST_CACHE:-/var/cache/holdfast-lab}"
prefix="$cache/toolchain" cmake="$cache/toolchain-cmake/bin/cmake" build="$PWD/build/toolchain" glibc=2.28

die() { echo "toolchain: $*" >&2; exit 1; }

# create_environment DIRECTORY PACKAGE...
create_environment() {
  [ "$(cat "$1/requested" 2>/dev/null)" != "${*:2}" ] || return 0
  command -v micromamba >/dev/null ||
    die "Cannot fetch the toolchain from conda-forge: micromamba is not in PATH. Install micromamba, then run: ./run test toolchain"
  rm -rf --one-file-system "$1"
  micromamba create --quiet --yes --prefix "$1" --override-channels --channel conda-forge "${@:2}"
  echo "${*:2}" >"$1/requested"
}

# The libraries of this CMake conflict with a current Protobuf.
create_environment "$cache/toolchain-cmake" cmake=3.22
create_environment "$prefix" gxx_linux-64=11 "sysroot_linux-64=$glibc" 'libprotobuf>=6' openssl fmt libsystemd0 util-linux liburing libnl asio \
  cpp-expected cli11 nlohmann_json tomlplusplus libarchive libsqlite ncurses expat

# This machine supplies libiscsi, the headers of libsystemd, and the kernel headers. Those of the sysroot are older than any supported kernel.
host="$build/host"
mkdir -p "$host/include" "$host/lib/pkgconfig"
ln -sfn -t "$host/include" /usr/include/{iscsi,systemd,linux,asm-generic,x86_64-linux-gnu/asm}
ln -sf /usr/lib/x86_64-linux-gnu/libiscsi.so "$host/lib/"
ln -sf "$prefix/lib/libsystemd.so.0" "$host/lib/libsystemd.so"
for name in iscsi systemd; do
  printf 'Name: lib%s\nDescription:\nVersion: 0\nLibs: -L%s/lib -l%s\n' $name "$host" $name >"$host/lib/pkgconfig/lib$name.pc"
done

# libiscsi loads libraries that need the newer glibc.
link="-L$prefix/lib -Wl,-rpath,$prefix/lib -Wl,--allow-shlib-undefined"
export PKG_CONFIG_LIBDIR="$host/lib/pkgconfig:$prefix/lib/pkgconfig"
"$cmake" --list-presets >/dev/null
"$cmake" -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=None -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_INSTALL_PREFIX=/usr \
  -DCMAKE_C_COMPILER="$prefix/bin/x86_64-conda-linux-gnu-gcc" -DCMAKE_CXX_COMPILER="$prefix/bin/x86_64-conda-linux-gnu-g++" \
  -DCMAKE_CXX_FLAGS="-isystem $host/include" -DCMAKE_{EXE,SHARED,MODULE}_LINKER_FLAGS="$link" \
  -DBUILD_TESTING=OFF -DHOLDFAST_METRICS=OFF -DHOLDFAST_DBUS=OFF
ninja -C "$build" -j "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" -k 0 programs

rm -rf "$build/stage"
DESTDIR="$build/stage" "$cmake" --install "$build" >/dev/null
optional=$(find "$build/stage" \( -name 'holdfast-dbus*' -o -name 'holdfast-metrics*' -o -name cockpit \))
[ -z "$optional" ] || die "The installation contains optional parts: $optional"
needed=$(objdump -T "$build"/bin/* "$build"/lib/libholdfast.so "$build"/lib/holdfast/resources/*.so | grep -oP 'GLIBC_\K[0-9.]+' | sort -uV | tail -1)
[ "$(printf '%s\n' "$needed" $glibc | sort -V | tail -1)" = $glibc ] || die "The programs need glibc $needed instead of $glibc"
echo "Built with $("$cmake" --version | head -1), $("$prefix/bin/protoc" --version) and glibc $needed"
HOLDFAST_BUILD="$build" /usr/bin/python3 -m pytest -q tests/packaging/smoke.py
