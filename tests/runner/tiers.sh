#!/usr/bin/env bash
# Sourced by ./run: implements `./run test`, which runs test parts and reports their results.

PART_ARGUMENTS=()

# Runs each named part, also after a failure, and prints a summary. Fails if a part failed.
run_parts() {
  local part started status result failed=0 rows=() logs=()
  mkdir -p build/logs
  for part in "$@"; do
    say "Part $part"
    started=$SECONDS
    logs+=("build/logs/$part.log")
    # Bash ignores `set -e` in a command whose status is tested, so the status is read afterwards.
    set +e
    (set -e; "part_${part//-/_}" "${PART_ARGUMENTS[@]}") 2>&1 | tee "${logs[-1]}"
    status=$?
    set -e
    result=passed
    if [ "$status" != 0 ]; then
      result="FAILED (see ${logs[-1]})"
      failed=1
    fi
    rows+=("$(printf '%-13s %7s  %s' "$part" "$(duration $((SECONDS - started)))" "$result")")
    [ "$part" != build ] || [ "$status" = 0 ] || break  # each later part would repeat the compiler error
  done
  say "Summary"
  printf '%s\n' "${rows[@]}" ""
  sed -nE '/^[0-9]+% tests passed|^(=+ )?[0-9]+ (passed|failed|error).* in [0-9.]+s/p' "${logs[@]}"
  return "$failed"
}

run_tests() {
  local tier="$STANDARD_PARTS" parts
  if [ "${1:-}" = --long ]; then
    tier="$LONG_PARTS"
    shift
  fi
  if [ "${1:-}" = --list ]; then
    printf '%s\n' "Parts of ./run test:" "$STANDARD_PARTS" "" "Parts of ./run test --long:" "$LONG_PARTS" "" "Only by name:" "$EXTRA_PARTS"
  elif [ $# -gt 0 ]; then
    declare -F "part_${1//-/_}" >/dev/null || die "Cannot run '$1': unknown test part. List the parts with: ./run test --list"
    PART_ARGUMENTS=("${@:2}")
    run_parts "$1"
  else
    need_root
    install_test_packages
    mapfile -t parts < <(cut -d' ' -f1 <<<"$tier")
    run_parts "${parts[@]}"
  fi
}
