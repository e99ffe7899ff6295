# shellcheck shell=bash
# The steps of `holdfast group prepare --move-data` that all services share. The command appends this file to the file
# of one service, and runs the result on each node. See docs/reference/move-data.md. Every step can be repeated.
#
# The file of a service sets $user and $programs, and defines these functions:
#   supports_unit   succeeds if the file is made for $unit
#   read_settings   sets $configured (the data directory), $port, $version, $config_dir and $listen
#   check_settings  refuses settings that configure cannot handle
#   check_data      refuses a data directory that a copy would not preserve
#   own_data        prints something if the data directory has more than a new installation
#   leave_boot      does what `systemctl disable` leaves undone
#   configure       points the service to $shared and $address, with replace_file
#   probe PORT      connects to $address without a login
# shellcheck disable=SC2034,SC2154  # variables are shared with the file of the service
set -euo pipefail
shopt -s inherit_errexit nullglob
cd /

# The role is "source" on the node with the data, "running" if the group already runs the service there, or "standby".
step=$1 unit=${2%.service} group=$3 node=$4 role=$5 mount_point=$(realpath -m -- "$6") address=$7 clients=$8
shift 8
shared=$mount_point/data
saved=/var/backups/holdfast-prepare/$unit
# Names the node and directory from which $shared was copied, and their state at that time.
record=.holdfast-origin
spare_mib=64

# Uses standard error, so that it also works in a command substitution.
report() { printf 'holdfast-%s %s\n' "$1" "${2//$'\n'/ }" >&2; }

refuse() {
  report error "$1"
  report hint "$2"
  exit 1
}

is_within() { [[ $1/ == "$2"/* ]]; }
is_active() { systemctl is-active --quiet -- "$unit"; }

# Both servers work in their data directory. This also finds a server that systemd did not start.
is_in_use() {
  local pid
  for pid in $(pgrep -x "$programs"); do
    [[ ! /proc/$pid/cwd -ef $1 ]] || return 0
  done
  return 1
}

listens_on_address() {
  local any=0.0.0.0 list=,${listen// /},
  [[ $address != *:* ]] || any=::
  [[ $list == *,\*,* || $list == *,"$any",* || $list == *,"$address",* ]]
}

# Changes whenever a server has run on the directory.
fingerprint() { find "$1" -ignore_readdir_race -printf '%P %s %T@\n' | sort | sha256sum; }

# Arguments: source, target. A crash leaves the old or the new target.
install_file() {
  cp -aT --remove-destination -- "$1" "$2.holdfast-new"
  sync -- "$2.holdfast-new"
  mv -T -- "$2.holdfast-new" "$2"
  sync -- "${2%/*}"
}

# Arguments: file, new text. Saves the first version for --undo.
replace_file() {
  [[ ! -e $1 || $(<"$1") != "$2" ]] || return 0
  mkdir -p "$saved/"{files,added}"${1%/*}"
  if [[ ! -e $saved/files$1 && ! -e $saved/added$1 ]]; then
    if [[ -e $1 ]]; then install_file "$1" "$saved/files$1"; else : >"$saved/added$1"; fi
    sync -f "$saved"
  fi
  install -m 644 /dev/null "$saved/draft"
  [[ ! -e $1 ]] || cp --attributes-only --preserve=all -- "$1" "$saved/draft"
  printf '%s\n' "$2" >"$saved/draft"
  install_file "$saved/draft" "$1"
  rm "$saved/draft"
}

check_unit() {
  local trigger
  [[ $(systemctl show -P LoadState -- "$unit") == loaded ]] ||
    refuse "the unit $unit is missing or masked" "Install the service on every node"
  for trigger in $(systemctl show -P TriggeredBy -- "$unit"); do
    ! systemctl is-active --quiet -- "$trigger" ||
      refuse "$trigger can start the service during the copy" "Run: systemctl disable --now $trigger"
  done
  if is_active; then
    is_in_use "$configured" ||
      refuse "$unit does not run on its configured data directory $configured" "Stop $unit, and configure the directory that has the current data"
  else
    check_stopped
  fi
}

# systemd would stop such a unit with the service, or start the service for it at boot.
check_dependents() {
  local other hint="Stop that unit, and remove its dependency on $unit"
  for other in $(systemctl show -P RequiredBy,BoundBy,UpheldBy,ConsistsOf -- "$unit"); do
    ! systemctl is-active --quiet -- "$other" || refuse "$other is running and depends on $unit" "$hint"
  done
  for other in $(systemctl show -P RequiredBy,BoundBy,UpheldBy,WantedBy -- "$unit"); do
    [[ $other == *.target || $other == "${unit%@*}.service" || $(systemctl is-enabled -- "$other") != enabled ]] ||
      refuse "$other would start $unit at boot" "$hint"
  done
}

check_stopped() {
  if is_active || is_in_use "$configured"; then
    refuse "a server is running on $configured" "Stop the server, and repeat the command"
  fi
}

check_mount_point() {
  [[ $mount_point =~ ^[A-Za-z0-9_./-]+$ ]] ||
    refuse "the mount point $mount_point has special characters" "Set a MountPoint of letters, digits and _./-"
  if [[ $configured != "$shared" ]] && { is_within "$configured" "$mount_point" || is_within "$mount_point" "$configured"; }; then
    refuse "the data directory $configured overlaps the mount point $mount_point" \
      "Set another MountPoint. If the data is already on the shared disk, run: holdfast group online $group"
  fi
  [[ ! -e $shared ]] || mountpoint -q "$mount_point" ||
    refuse "$shared is on a local disk, and the mount would hide it" "Move that directory, or set another MountPoint"
}

check_links() {
  local link target
  find "$configured" -ignore_readdir_race -type l -print0 | while IFS= read -rd '' link; do
    target=$(readlink -- "$link")
    [[ $target != /* && $target != *..* ]] ||
      refuse "$link links to $target, which would stay outside the shared data directory" "Move these files into the data directory"
  done
}

# Argument: the available bytes.
check_space() {
  local needed
  needed=$(find "$configured" -ignore_readdir_race -printf '%s\n' | awk '{ sum += $1 + 4096 } END { printf "%.0f", sum / 2^20 }')
  ((needed + spare_mib <= $1 >> 20)) ||
    refuse "the data needs $((needed + spare_mib)) MiB, but the shared disk has room for $(($1 >> 20)) MiB" "Enlarge the LUN, or choose a larger disk"
}

# Data on the shared disk is used only if no local directory can have newer changes.
check_existing_copy() {
  local origin=() original=$configured
  [[ ! -f $mount_point/$record ]] || mapfile -t origin <"$mount_point/$record"
  if [[ $configured == "$shared" ]]; then
    [[ ${origin[0]-} == "$node" && ! -e $saved/switched ]] || return 0
    original=${origin[1]}
  fi
  [[ -e $original ]] || return 0
  local hint="To copy $original, rename $shared. To use $shared, stop $unit and rename $original. Then repeat the command"
  [[ ${origin[*]:0:3} == "$node $original $(stat -c %i "$shared")" ]] ||
    refuse "$shared already exists, and is not a copy of $original on this node" "$hint"
  [[ ${origin[3]} == "$(fingerprint "$original")" ]] || refuse "$original has changed since it was copied to $shared" "$hint"
}

# Argument: the size of the disk in bytes, or 0 if it is unknown.
check_source() {
  if [[ -e $shared ]]; then
    check_existing_copy
    report plan "Use the existing data in $shared."
  elif [[ $configured != "$shared" && -d $configured ]]; then
    check_links
    check_data
    if mountpoint -q "$mount_point"; then
      local free partial=0
      free=$(stat -f -c '%a * %S' "$mount_point")
      [[ ! -e $mount_point/.holdfast-copy ]] || partial=$(du -sB1 "$mount_point/.holdfast-copy" | cut -f1)
      check_space $((free + partial))
    elif (($1 > 0)); then
      check_space $(($1 * 9 / 10))  # A file system needs the rest.
    fi
    report plan "Copy $configured of $node to $shared. The original is kept."
  elif [[ $configured == "$shared" && -L $saved/original ]] && ! mountpoint -q "$mount_point"; then
    report plan "Use the existing data in $shared."
  elif [[ $configured == "$shared" && -L $saved/original ]]; then
    refuse "the data directory $shared does not exist" "Return to the original data first: holdfast group prepare $group --undo"
  else
    refuse "the data directory $configured does not exist" \
      "Configure the directory that has the data. If the data is on the shared disk, first run: holdfast group prepare $group"
  fi
}

check_standby() {
  local found
  [[ $configured != "$shared" && -e $configured ]] || return 0
  found=$(own_data)
  [[ -z $found ]] || refuse "this node has its own databases, such as $found" \
    "Run the command on the node with the data. If you do not need the databases of $node, stop $unit there and rename $configured"
}

step_detect() { if supports_unit; then report supported yes; fi; }

# Changes nothing.
step_check() {
  read_settings
  check_unit
  [[ $role == running ]] || check_dependents
  check_mount_point
  check_settings
  [[ $role != source ]] || check_source "$1"
  [[ $role != standby ]] || check_standby
  [[ $role != running || $configured == "$shared" ]] ||
    refuse "the group runs $unit on $configured" "First run: holdfast group offline $group"
  report ids "$user is $(id -u "$user"):$(id -g "$user")"
  report version "$version"
  report port "$port"
}

step_stop() {
  install -d -m 700 "$saved"
  [[ $role != running ]] || return 0
  read_settings
  if [[ $configured != "$shared" ]]; then
    # The way back from a second move leads to the result of the first move.
    if [[ -e $saved/switched && $(readlink "$saved/original") != "$configured" ]]; then
      mv -T --backup=numbered "$saved" "$saved.earlier"
      install -d -m 700 "$saved"
    fi
    rm -f "$saved/switched"
    ! is_active || : >"$saved/was-active"
    [[ $role != source ]] || : >"$saved/was-source"
    ln -sfnT -- "$configured" "$saved/original"
  fi
  [[ $(systemctl is-enabled -- "$unit") != enabled ]] || : >"$saved/was-enabled"
  sync -f "$saved"
  leave_boot
  systemctl disable --quiet -- "$unit"  # This also reloads systemd.
  sync -f /etc
  systemctl stop -- "$unit"
  check_stopped
  [[ $role != standby ]] || check_standby
}

step_copy() {
  local before
  read_settings
  check_stopped
  # Relative paths keep the copy off the root disk if the group moves meanwhile.
  cd "$mount_point"
  mountpoint -q . || refuse "$mount_point is not mounted" "Repeat the command"
  check_source 0
  [[ ! -e data ]] || return 0
  rm -rf --one-file-system .holdfast-copy "$record"
  before=$(fingerprint "$configured")
  cp -aT -- "$configured" .holdfast-copy
  printf '%s\n' "$node" "$configured" "$(stat -c %i .holdfast-copy)" "$before" >"$record"
  sync -f .
  [[ $(fingerprint "$configured") == "$before" ]] ||
    refuse "$configured has changed during the copy" "Repeat the command, and do not start $unit meanwhile"
  mv -T .holdfast-copy data
  sync -f .
}

step_configure() {
  read_settings
  [[ $role != standby ]] || check_standby
  configure
  # The service can no longer start on its old data, but it may have started since the copy.
  [[ $role == running ]] || check_stopped
  read_settings
  [[ $role != source ]] || check_source 0
  if [[ $configured != "$shared" ]] || ! listens_on_address; then
    refuse "another file overrides the new settings: the service uses $configured and listens on '$listen'" \
      "Remove these settings from the files in $config_dir, and repeat the command"
  fi
  : >"$saved/switched"
  report port "$port"
  report saved "$saved"
  report config "$(find -L "$config_dir" -type f \( -name '*.conf' -o -name '*.cnf' \) -exec sha256sum {} + | sort | sha256sum)"
}

# Argument: the port.
step_probe() {
  local output deadline=$((SECONDS + 30))
  until output=$(probe "$1" 2>&1); do
    ((SECONDS < deadline)) || refuse "the group is online, but $address does not answer on port $1: $output" \
      "Open TCP port $1 in the firewall of every node. If the address is new, restart the group. Then repeat the command"
    sleep 1
  done
}

# Changes nothing.
step_check_undo() {
  local original='' state='The service stays stopped there, as before the copy'
  [[ ! -e $saved/was-active ]] || state='Start the service there'
  [[ ! -L $saved/original ]] || original=$(readlink "$saved/original")
  read_settings
  if [[ -e $saved/was-source && -n $original ]]; then
    [[ -d $original ]] || refuse "the original data directory $original no longer exists" "Restore that directory first"
    configured=$original check_data
  elif [[ $role == running || ($role == source && $configured == "$shared") ]]; then
    refuse "this node does not have the original data" "Run the command on the node from which the data was copied"
  fi
  [[ -z $original ]] || report plan "Return $unit on $node to $original and to its saved configuration. $state."
}

step_restore() {
  local file original
  [[ -L $saved/original ]] || return 0
  mkdir -p "$saved/"{files,added,replaced}
  find "$saved/"{files,added} ! -type d ! -name '*.holdfast-new' -printf '/%P\n' | while IFS= read -r file; do
    [[ ! -e $file ]] || cp -a --backup=numbered -- "$file" "$saved/replaced/"
    if [[ -e $saved/added$file ]]; then rm -f -- "$file"; else install_file "$saved/files$file" "$file"; fi
  done
  read_settings
  original=$(readlink "$saved/original")
  [[ $configured == "$original" ]] || refuse "the restored configuration names $configured instead of $original, so $unit stays stopped" \
    "Another file has changed since the copy. Set the original directory there, and repeat the command"
  if [[ -e $saved/was-enabled ]]; then systemctl enable --quiet -- "$unit"; else systemctl daemon-reload; fi
  sync -f /etc
}

step_restart() {
  [[ -L $saved/original ]] || return 0
  [[ ! -e $saved/was-active || ! -d $saved/original ]] || systemctl start -- "$unit"
  mv -T --backup=numbered "$saved" "$saved.undone"
  sync -f "$saved.undone"
}

((EUID == 0)) || refuse "the steps need root, but ssh logs in as $(id -un)" "Add: --ssh User=root"
if [[ $step != detect ]]; then
  # A step of an interrupted command may still be running. Its programs inherit the lock.
  lock=/run/holdfast-step-$unit.lock
  umask 077
  exec 9>"$lock"
  flock -w 30 9 || refuse "a step of another command is still running" "Wait for that step. Show its processes with: fuser -v $lock"
fi
"step_$step" "$@"
report finished "$step"
