#!/bin/bash
# Builds the programs in build/toolchain with an old glibc and current libraries from conda-forge, without the optional
# parts. Then runs a cluster of these programs. The programs use the glibc of this machine, so only their symbol versions are checked.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
cache="${HOLDFAST_CACHE:-/var/cache/holdfast-lab}"
prefix="$cache/toolchain" build="$PWD/build/toolchain" glibc=2.28

die() { echo "toolchain: $*" >&2; exit 1; }

tests/packaging/conda.sh "$prefix" gxx_linux-64=16 "sysroot_linux-64=$glibc" 'libprotobuf>=6' openssl fmt libsystemd0 util-linux liburing libnl asio \
  cli11 nlohmann_json tomlplusplus libarchive libsqlite ncurses expat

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
cmake -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=None -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_INSTALL_PREFIX=/usr \
  -DCMAKE_C_COMPILER="$prefix/bin/x86_64-conda-linux-gnu-gcc" -DCMAKE_CXX_COMPILER="$prefix/bin/x86_64-conda-linux-gnu-g++" \
  -DCMAKE_CXX_FLAGS="-isystem $host/include" -DCMAKE_{EXE,SHARED,MODULE}_LINKER_FLAGS="$link" \
  -DBUILD_TESTING=OFF -DHOLDFAST_METRICS=OFF -DHOLDFAST_DBUS=OFF
ninja -C "$build" -j "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" -k 0 programs

rm -rf "$build/stage"
DESTDIR="$build/stage" cmake --install "$build" >/dev/null
optional=$(find "$build/stage" \( -name 'holdfast-dbus*' -o -name 'holdfast-metrics*' -o -name cockpit \))
[ -z "$optional" ] || die "The installation contains optional parts: $optional"
needed=$(objdump -T "$build"/bin/* "$build"/lib/libholdfast.so "$build"/lib/holdfast/resources/*.so | grep -oP 'GLIBC_\K[0-9.]+' | sort -uV | tail -1)
[ "$(printf '%s\n' "$needed" $glibc | sort -V | tail -1)" = $glibc ] || die "The programs need glibc $needed instead of $glibc"
echo "Built with $("$prefix/bin/protoc" --version) and glibc $needed"
HOLDFAST_BUILD="$build" /usr/bin/python3 -m pytest -q tests/packaging/smoke.py
