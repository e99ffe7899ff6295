#!/usr/bin/env bash
# Sourced by ./run: one function for each test part. Each part installs and builds its own prerequisites.
# shellcheck disable=SC2034,SC2120  # tiers.sh reads the tables and passes the arguments

STANDARD_PARTS="\
style         Check layers, formatting, wording, links, scripts and JavaScript
build         Build the programs and their tests
lint          Run clang-tidy
unit          Run the unit tests, the scenarios and the fuzzing corpus
simulation    Simulate cluster histories from fixed seeds
cluster       Test real daemons in network namespaces
hosts         Test Debian's own services on hosts in containers
browser       Test the main views of the Cockpit page
failover      Move a service, then cut the power of its owner, in virtual machines"

# Each part must finish within 45 minutes on two cores. The end of this file appends the parts of groups.txt.
LONG_PARTS="\
seeds                 Simulate histories from new seeds: seeds [SECONDS [FIRST-SEED]]
crash-points          Simulate a crash after each output of the core
mutants               Check that the simulation catches each deliberate bug: mutants [NAME...]
coverage              Check how much of the simulated code the histories reach
model                 Check the protocol model with Spin: model [--quick|--full|--mutants]
fuzz                  Fuzz each decoder and the core: fuzz [SECONDS]
asan                  Run the unit tests with the address and undefined-behaviour sanitizers
asan-simulation       Run the scenarios and short simulations with the same sanitizers
tsan                  Run the tests of threaded code with the thread sanitizer
cluster-long-1        Run the slow tests in network namespaces, files test_a* to test_h*
cluster-long-2        Run the slow tests in network namespaces, files test_i* to test_m*
cluster-long-3        Run the other slow tests in network namespaces
hosts-long            Run the slow tests on hosts in containers
life                  Operate real daemons at random, and check seven general rules: life [SECONDS [SEED]]
cockpit               Run all tests of the Cockpit page
debian13              Build, test and install the package on Debian 13: debian13 [VERB]
packages              Check the Debian package, the RPM, the table of distributions and the kernel probes
toolchain             Build and run with glibc 2.28 and current libraries
arm64                 Cross-compile, run the unit tests in qemu-user, and compare simulated histories with x86-64
arm64-scenarios       Run the scenarios in qemu-user
lab-arm64             Run the kernel module, a forced dismount and a power cut in arm64 guests
lab-backports         Run the kernel module, forced dismounts and a mirror on the newest kernel of Debian's backports
lab-debian13          Run the first-cluster guide, failover and the kernel module on Debian 13
lab-debian13-storage  Run mirrors, multipath and NFS on Debian 13"

EXTRA_PARTS="\
cluster-long          Run all slow tests in network namespaces, or the given tests
lab                   Run all tests in virtual machines, or the given tests
bench                 Run the default benchmarks, or the given sections
campaign              Simulate histories on every core for hours: campaign [--histories N]"

# Most tests wait for timers, so more of them run at once than there are cores.
TEST_JOBS="${HOLDFAST_TEST_JOBS:-$((2 * $(nproc)))}"

# run_ctest PRESET [ARGUMENTS]
run_ctest() {
  say "Running unit tests ($1)"
  ctest --test-dir "build/$1" --output-on-failure --no-tests=error -j "$TEST_JOBS" "${@:2}"
}

# run_pytest DIRECTORY [ARGUMENTS]: runs the tests of DIRECTORY, or only the test files that the arguments name.
run_pytest() {
  [[ " ${*:2}" != *" $1/"* ]] || shift
  say "Running pytest $*"
  PYTHONHASHSEED=0 /usr/bin/python3 -u -m pytest -q -ra --color=no --durations=5 "$@"
}

part_style() {
  local check
  command -v npm >/dev/null || die "Cannot check the JavaScript: npm is not in PATH. Install Node.js 26, then run: $COMMAND_LINE"
  install_packages "${PACKAGES_LINT[@]}"
  for check in layers format property_tests plugin_defaults part_groups rule_names scripts lint_scope javascript wording links; do
    /usr/bin/python3 "tests/tidy/$check.py"
  done
  /usr/bin/python3 tests/mutants/replacements.py
  /usr/bin/python3 tests/simulation/coverage.py --check-rules
}

part_build() { build release all end_to_end; }

part_lint() {
  install_packages "${PACKAGES_LINT[@]}"
  build dev holdfast_proto_sources
  say "Running clang-tidy"
  /usr/bin/python3 tests/tidy/lint.py "$@"
  [ $# -gt 0 ] || run_pytest tests/tidy tests/mutants tests/runner
}

part_unit() {
  install_packages "${PACKAGES_UNIT[@]}"
  build release
  run_ctest release "$@"
}

part_simulation() {
  build release holdfast-sim
  # The longest runs come first, so that the cores finish together.
  xargs -L1 -P "$(nproc)" build/release/bin/holdfast-sim <<END
--seed 8500 --count 300 --witnesses
--seed 1000 --count 300
--seed 2000 --count 200 --administrator
--seed 9000 --count 40 --mixed --expected tests/expected_failures
--seed 7500 --count 300 --mirror
--seed 5000 --count 100 --network
--seed 8000 --count 100 --nvme
--seed 3000 --count 200 --policy
--seed 6000 --count 50 --relations
--seed 4000 --count 200 --daily
--seed 7000 --count 50 --fencing
--expected tests/expected_failures
END
}

# run_cluster_tests MARKERS [FILE...]
# Tests marked "serial" load every core or compare times, so they run after the other tests.
run_cluster_tests() {
  local status=0 no_tests_collected=5
  run_pytest tests/cluster "${@:2}" -m "$1 and not serial" -n "$TEST_JOBS" --dist loadfile || status=$?
  run_pytest tests/cluster "${@:2}" -m "$1 and serial" || [[ $? = "$no_tests_collected" && $# -gt 1 ]] || status=1
  return "$status"
}

part_cluster() {
  prepare_end_to_end
  if [ $# = 0 ]; then run_cluster_tests "not long"; else run_pytest tests/cluster "$@"; fi
}

prepare_cluster_long() {
  prepare_end_to_end
  install_packages resource-agents
  install_packages "${PACKAGES_FENCING[@]}"
}

part_cluster_long() {
  prepare_cluster_long
  if [ $# = 0 ]; then run_cluster_tests long; else run_pytest tests/cluster -m long "$@"; fi
}

part_cluster_long_1() { prepare_cluster_long; run_cluster_tests long tests/cluster/test_[a-h]*.py "$@"; }
part_cluster_long_2() { prepare_cluster_long; run_cluster_tests long tests/cluster/test_[i-m]*.py "$@"; }
part_cluster_long_3() { prepare_cluster_long; run_cluster_tests long tests/cluster/test_[!a-m]*.py "$@"; }

# run_hosts_tests MARKERS [ARGUMENTS]
# A site boots several systems and runs a database, so each core gets only one test.
run_hosts_tests() {
  prepare_end_to_end
  say "Preparing the container image (about three minutes the first time)"
  /usr/bin/python3 tests/hosts/host_image.py
  run_pytest tests/hosts -m "$1" -n "$(((TEST_JOBS + 1) / 2))" "${@:2}"
}

part_hosts() { run_hosts_tests "not long" "$@"; }
part_hosts_long() { run_hosts_tests long "$@"; }

part_life() {
  prepare_end_to_end
  /usr/bin/python3 -u tests/life/life.py "$@"
}

part_cockpit() {
  prepare_end_to_end
  install_packages resource-agents
  run_pytest tests/cockpit "$@"
}

part_browser() {
  prepare_end_to_end
  run_pytest tests/cockpit -m "not long" "$@"
}

part_lab() {
  prepare_end_to_end
  build_lab_images
  run_pytest tests/lab -v "$@"
}

part_failover() { part_lab tests/lab/test_failover.py -m "not long" "$@"; }

part_bench() {
  prepare_end_to_end
  /usr/bin/python3 -u tests/cluster/bench.py "$@"
}

part_seeds() {
  local seconds="${1:-60}" seed="${2:-$(date +%s)000}"
  build release holdfast-sim
  build/release/bin/holdfast-sim --scenario tests/simulation/scenarios
  say "Simulating histories from seed $seed for $seconds s"
  build/release/bin/holdfast-sim --mixed --expected tests/expected_failures --seed "$seed" --count 1000000 --seconds "$seconds"
}

part_crash_points() {
  build release holdfast-sim
  /usr/bin/python3 -u tests/simulation/every_order.py "$@"
}

part_mutants() {
  install_packages python3 git
  /usr/bin/python3 tests/mutants/replacements.py build/mutants
  (cd build/mutants && build release holdfast-sim core_quorum_test core_update_test quorum_disk_test)
  /usr/bin/python3 -u tests/simulation/mutants.py "$@"
}

part_coverage() {
  install_packages "${PACKAGES_LONG[@]}"
  build coverage
  /usr/bin/python3 -u tests/simulation/coverage.py "$@"
}

part_model() {
  install_packages python3 build-essential spin
  /usr/bin/python3 -u tests/model/run_model.py "${@:---full}"
  [ $# -gt 0 ] || part_model --mutants
}

part_fuzz() {
  install_packages "${PACKAGES_LONG[@]}"
  build fuzz
  [[ ${1:-} != [0-9]* ]] || set -- --seconds "$@"
  /usr/bin/python3 -u tests/fuzz/run_fuzz.py "$@"
}

part_asan() {
  need_root "run all unit tests"
  install_packages "${PACKAGES_UNIT[@]}"
  build asan
  run_ctest asan -j "$(nproc)" -E '^simulation_' "$@"
}

part_asan_simulation() {
  build asan holdfast-sim simulation_world_test
  run_ctest asan -j "$(nproc)" -R '^simulation_' "$@"
}

part_tsan() {
  need_root "run all unit tests"
  install_packages "${PACKAGES_UNIT[@]}"
  build tsan tsan_tests
  run_ctest tsan -j "$(nproc)" -L adapters "$@"
}

part_debian13() {
  need_root
  install_packages mmdebstrap
  tests/packaging/debian13.sh "$@"
}

part_packages() {
  need_root
  install_packages "${PACKAGES_PACKAGING[@]}"
  build_product
  run_pytest tests/packaging "$@"
}

part_toolchain() {
  need_root
  install_packages "${PACKAGES_BUILD[@]}" python3-pytest iproute2 nftables tgt
  tests/packaging/toolchain.sh
}

ARM64_SYSROOT="${HOLDFAST_CACHE:-/var/cache/holdfast-lab}/arm64"

# build_arm64 TARGET
build_arm64() {
  local sysroot="$ARM64_SYSROOT" compiler="$ARM64_SYSROOT-compiler/bin/aarch64-conda-linux-gnu" libraries multiarch
  multiarch="-idirafter $sysroot/usr/include/aarch64-linux-gnu -B$sysroot/usr/lib/aarch64-linux-gnu"
  multiarch+=" -Wl,-rpath-link,$sysroot/lib/aarch64-linux-gnu:$sysroot/usr/lib/aarch64-linux-gnu"
  need_root
  install_packages "${PACKAGES_UNIT[@]}" mmdebstrap gcc-aarch64-linux-gnu qemu-user
  tests/packaging/conda.sh "$sysroot-compiler" "gxx_impl_linux-aarch64>=15"
  mapfile -t libraries < <(printf '%s\n' "${PACKAGES_BUILD[@]}" "${PACKAGES_BUILD_TESTS[@]}" libstdc++6 libc6-dev | grep -E -- '-dev$|^lib')
  tests/packaging/arm64-sysroot.sh "$sysroot" "${libraries[@]}"
  CC="$compiler-gcc" CXX="$compiler-g++" cmake -B build/arm64 -G Ninja --toolchain packaging/cmake/arm64.cmake -DCMAKE_SYSROOT="$sysroot" \
    -DCMAKE_BUILD_TYPE=None -DCMAKE_CXX_FLAGS="$multiarch -Og" -DCMAKE_C_FLAGS="$multiarch" -DCMAKE_INSTALL_PREFIX=/usr \
    -DCMAKE_EXE_LINKER_FLAGS="-L$sysroot/lib/aarch64-linux-gnu" -DCMAKE_COMPILE_WARNING_AS_ERROR=ON >/dev/null
  cmake --build build/arm64 --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" --target "$1"
}

part_arm64() {
  build_arm64 all
  build release holdfast-sim
  run_ctest arm64 -j "$(nproc)" -LE 'native|slow' -E '^simulation_scenarios$' "$@"
  tests/packaging/same_histories.py build/release/bin/holdfast-sim "packaging/cmake/run-arm64 $ARM64_SYSROOT build/arm64/bin/holdfast-sim"
}

part_arm64_scenarios() {
  build_arm64 holdfast-sim
  run_ctest arm64 -R '^simulation_scenarios$' "$@"
}

part_lab_arm64() {
  build_arm64 programs
  install_packages "${PACKAGES_LAB[@]}" qemu-system-arm libc6-dev-arm64-cross python3-pytest systemd sparse pahole
  HOLDFAST_BUILD="$PWD/build/arm64" HOLDFAST_LAB_PLATFORM=arm64 HOLDFAST_LAB_CLOCK_DIVISOR=3 run_pytest tests/lab tests/lab/test_{kernel,gates,failover}.py -v \
    -k "writes_pass or closed_is_for_good or is_taken_from or holds_its_files or power_cut" "$@"
}

part_lab_backports() { HOLDFAST_LAB_KERNEL=backports part_lab tests/lab/test_{kernel,gates,holders,two_rooms}.py -k "not test_builds_for" "$@"; }
part_lab_debian13() { part_debian13 test lab tests/lab/test_{first_cluster,failover,kernel,gates}.py -k "not test_builds_for" "$@"; }
part_lab_debian13_storage() { part_debian13 test lab tests/lab/test_{two_rooms,multipath,nfs}.py "$@"; }

# Profile-guided optimization makes the simulator a quarter faster. To record a new profile, remove build/campaign.
part_campaign() {
  local optimized="-O2 -fprofile-use -fprofile-correction -Wno-missing-profile -Wno-coverage-mismatch -flto=auto -fno-fat-lto-objects"
  install_packages "${PACKAGES_BUILD[@]}" "${PACKAGES_BUILD_TESTS[@]}"
  if [ ! -f build/campaign/profiled ]; then
    cmake --preset campaign -DCMAKE_CXX_FLAGS_RELEASE="-O2 -fprofile-generate -fprofile-update=single" >/dev/null
    compile campaign
    build/campaign/bin/holdfast-sim --mixed --expected tests/expected_failures --seed 1 --count 100 --no-shrink
    touch build/campaign/profiled
  fi
  cmake --preset campaign -DCMAKE_CXX_FLAGS_RELEASE="$optimized" >/dev/null
  compile campaign
  /usr/bin/python3 -u tests/simulation/campaign.py "$@"
}

# Defines a part of the long tier for each line of groups.txt.
define_group_parts() {
  local part names command
  while read -r part names; do
    case "$part" in
      lab-*) command="part_lab $(sed -E 's,[^ ]+,tests/lab/test_&.py,g' <<<"$names")" ;;
      bench-*) command="part_bench $names" ;;
      *) continue ;;
    esac
    eval "part_${part//-/_}() { $command \"\$@\"; }"
    LONG_PARTS+="$(printf '\n%-21s Run in the %s: %s' "$part" "${part%%-*}" "$names" | sed 's/the bench:/the benchmark:/')"
  done <tests/runner/groups.txt
}
define_group_parts
