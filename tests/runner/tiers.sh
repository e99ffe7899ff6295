#!/usr/bin/env bash
# Sourced by ./run: implements `./run test`, which runs test parts and reports their results.

PART_ARGUMENTS=()
# One line for each finished part of the long tier: PART VERSION RESULT SECONDS DATE
LONG_RESULTS=build/long-results.txt
LONG_PART_SECONDS_MAX=$((45 * 60))

part_names() { cut -d' ' -f1 <<<"$1"; }

# Prints the commit. Uncommitted changes add "+" and their checksum. Outside a git checkout, prints "unknown".
source_version() {
  local commit
  if ! commit="$(git rev-parse --short=12 HEAD 2>/dev/null)"; then
    echo unknown
  elif [ -z "$(git status --porcelain)" ]; then
    echo "$commit"
  else
    echo "$commit+$({ git diff --binary HEAD; git ls-files -z --others --exclude-standard | xargs -0r sha256sum; } | sha256sum | cut -c-8)"
  fi
}

# record_result PART VERSION STATUS SECONDS LOG: VERSION is the source at the start of the run.
# A run is not recorded if arguments or variables may have selected fewer tests, or another build.
record_result() {
  local version="$2" result=passed
  [ ${#PART_ARGUMENTS[@]} = 0 ] && grep -qxF -- "$1" <<<"$(part_names "$LONG_PARTS")" || return 0
  if [ -n "${PYTEST_ADDOPTS:-}${GTEST_FILTER:-}${HOLDFAST_BUILD:-}${HOLDFAST_STAGE:-}" ]; then
    echo "The result is not recorded, because PYTEST_ADDOPTS, GTEST_FILTER, HOLDFAST_BUILD or HOLDFAST_STAGE is set."
    return 0
  fi
  ! grep -qE '^SKIPPED .*(HOLDFAST_RELEASED|no build to|needs root|needs loop)' "$5" || result=incomplete
  [ "$3" = 0 ] || result=failed
  [ "$result" != passed ] || [ "$version" = "$(source_version)" ] || version=unknown
  echo "$1 $version $result $4 $(date -u +%FT%TZ)" >>"$LONG_RESULTS"
}

# long_state [SINCE]: prints "PART STATE DETAILS" for each part of the long tier. STATE is passed, failed, incomplete or pending.
# The last result for the current source counts. With SINCE, the results for that commit and the later commits count too,
# and the newest commit decides.
long_state() {
  local versions
  versions="$(source_version)"
  [ -z "${1:-}" ] || versions+=" $(git log --topo-order --ancestry-path --abbrev=12 --format=%h "$1..HEAD" | xargs) $(git rev-parse --short=12 "$1^{commit}")"
  mkdir -p build
  touch "$LONG_RESULTS"
  part_names "$LONG_PARTS" | awk -v versions=" $versions " -v results="$LONG_RESULTS" '
    FILENAME == results {
      age = $2 == "unknown" ? 0 : index(versions, " " $2 " ")
      counts = age && (!($1 in state) || age <= newest[$1])
      if (counts) { state[$1] = $3; newest[$1] = age }
      if (counts || !($1 in state)) details[$1] = sprintf("%s at %s on %s in %d:%02d", $3, $2, substr($5, 1, 10), $4 / 60, $4 % 60)
      next
    }
    { print $1, ($1 in state ? state[$1] : "pending"), ($1 in details ? details[$1] : "never run") }' "$LONG_RESULTS" -
}

# report_long_tier [SINCE]: prints the parts that have not passed. Fails if there are any.
report_long_tier() {
  long_state "$@" | awk -v version="$(source_version)" '
    $2 != "passed" { part = $1; $1 = $2 = ""; printf "%-21s%s\n", part, $0; ++open }
    END { printf "%d of %d parts of the long tier have passed for %s\n", NR - open, NR, version; exit open > 0 }'
}

# Runs each named part, also after a failure, and prints a summary. Fails if a part failed.
run_parts() {
  local part version started seconds status result failed=0 rows=() logs=()
  mkdir -p build/logs
  version="$(source_version)"  # ./run has read the definitions of all parts from this source
  for part in "$@"; do
    say "Part $part"
    started=$SECONDS
    logs+=("build/logs/$part.log")
    # Bash ignores `set -e` in a command whose status is tested, so the status is read afterwards.
    set +e
    (set -e; "part_${part//-/_}" "${PART_ARGUMENTS[@]}") 2>&1 | tee "${logs[-1]}"
    status=$?
    set -e
    seconds=$((SECONDS - started))
    record_result "$part" "$version" "$status" "$seconds" "${logs[-1]}"
    result=passed
    if [ "$status" != 0 ]; then
      result="FAILED (see ${logs[-1]})"
      failed=1
    fi
    if [ "$seconds" -gt "$LONG_PART_SECONDS_MAX" ] && grep -qxF -- "$part" <<<"$(part_names "$LONG_PARTS")"; then
      result+=", over the limit of $((LONG_PART_SECONDS_MAX / 60)) minutes"
    fi
    rows+=("$(printf '%-21s %7s  %s' "$part" "$(duration "$seconds")" "$result")")
    [ "$part" != build ] || [ "$status" = 0 ] || break  # each later part would repeat the compiler error
  done
  say "Summary"
  printf '%s\n' "${rows[@]}" ""
  sed -nE '/^[0-9]+% tests passed|^(=+ )?[0-9]+ (passed|failed|error).* in [0-9.]+s/p' "${logs[@]}"
  return "$failed"
}

# run_long_tier [--status | --again] [--since COMMIT]: runs the pending parts, and then the parts that failed.
run_long_tier() {
  local mode=continue since="" state parts
  while [ $# -gt 0 ]; do
    case "$1" in
      --status | --again) mode="${1#--}" ;;
      --since)
        since="${2:-}"
        git merge-base --is-ancestor "$since" HEAD 2>/dev/null ||
          die "Cannot use --since '$since': expected an ancestor of the current commit. List the commits with: git log --oneline"
        shift
        ;;
      *) die "Cannot run the long tier: unknown option '$1'. Run: ./run test --long [--status | --again] [--since COMMIT]" ;;
    esac
    shift
  done
  state="$(long_state "$since")"
  case "$mode" in
    continue) mapfile -t parts < <(awk '$2 == "pending" { print $1 }' <<<"$state"; awk '$2 != "pending" && $2 != "passed" { print $1 }' <<<"$state") ;;
    again) mapfile -t parts < <(part_names "$state") ;;
    status) parts=() ;;
  esac
  if [ ${#parts[@]} -gt 0 ]; then
    need_root
    install_test_packages
    # `run_parts || true` would disable `set -e` inside the parts. The report below decides the exit status.
    set +e
    (set -e; run_parts "${parts[@]}")
    set -e
  fi
  report_long_tier "$since"
}

run_tests() {
  local parts is_long=0
  if [ "${1:-}" = --long ]; then
    is_long=1
    shift
  fi
  if [ "${1:-}" = --list ]; then
    printf '%s\n' "Parts of ./run test:" "$STANDARD_PARTS" "" "Parts of ./run test --long:" "$LONG_PARTS" "" "Only by name:" "$EXTRA_PARTS"
  elif [[ $is_long = 1 && ${1:---} == --* ]]; then
    run_long_tier "$@"
  elif [ $# -gt 0 ]; then
    declare -F "part_${1//-/_}" >/dev/null || die "Cannot run '$1': unknown test part. List the parts with: ./run test --list"
    PART_ARGUMENTS=("${@:2}")
    run_parts "$1"
  else
    need_root
    install_test_packages
    mapfile -t parts < <(part_names "$STANDARD_PARTS")
    run_parts "${parts[@]}"
  fi
}
