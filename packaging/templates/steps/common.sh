# shellcheck shell=bash
# The steps of `holdfast group prepare --move-data` that all services share. The command appends this file to the file
# of one service, and runs the result on each node. See docs/reference/move-data.md. Every step can be repeated.
#
# The file of a service sets $user and $programs, and defines these functions:
#   supports_unit   succeeds if the file is made for $unit
#   find_service    sets $version, $program, $config_dir, and $config_file, which receives the new settings
#   read_settings   asks $program what its next start would use, with the files in $draft if that is set.
#                   Sets $configured (the data directory), $port and $listen.
#   check_settings  refuses settings that new_settings cannot handle
#   new_settings    prints a $config_file that points the service to $shared and $address
#   check_draft     refuses the settings that read_settings has found in $draft. $original is the current data directory.
#   check_server    asks the running server for its paths and addresses, and refuses if the move would lose any
#   check_data      refuses a data directory that a copy would not preserve
#   own_data        prints something if the data directory has more than a new installation
#   leave_boot      does what `systemctl disable` leaves undone
#   admit_clients   lets $clients log in, with replace_file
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
scratch=/run/holdfast-step-$unit
# A copy of $config_dir with the new settings, while check_next_start runs.
draft=

# Uses standard error, so that it also works in a command substitution.
report() { printf 'holdfast-%s %s\n' "$1" "${2//$'\n'/ }" >&2; }

refuse() {
  report error "$1"
  report hint "$2"
  exit 1
}

# Arguments: cause, hint.
refuse_unknown() { refuse "the paths of the data cannot be determined: $1" "$2"; }

is_within() { [[ $1/ == "$2"/* ]]; }
is_active() { systemctl is-active --quiet -- "$unit"; }
unit_property() { systemctl show -P "$1" -- "$unit"; }

# Runs a program that sees $draft in place of $config_dir.
with_draft() {
  # shellcheck disable=SC2016  # the inner shell expands its arguments
  [[ -z $draft ]] || set -- unshare --mount sh -c 'mount --bind "$1" "$2" && shift 2 && exec "$@"' sh "$draft" "$config_dir" "$@"
  "$@"
}

# Arguments: further options of systemd-run, and a command. Runs it as the unit's user, in the unit's view of the files.
in_unit() {
  local line properties=()
  while IFS= read -r line; do
    [[ $line == *= ]] || properties+=(--property="$line")
  done < <(systemctl show -p User,Group,SupplementaryGroups,RootDirectory,PrivateTmp,ProtectHome,ProtectSystem \
    -p ReadWritePaths,ReadOnlyPaths,InaccessiblePaths,TemporaryFileSystem,BindPaths,BindReadOnlyPaths -- "$unit")
  systemd-run --quiet --pipe --wait --collect --property=RuntimeMaxSec=120 "${properties[@]}" "$@" </dev/null
}

# Both servers work in their data directory. This also finds a server that systemd did not start.
is_in_use() {
  local pid
  for pid in $(pgrep -x "$programs"); do
    [[ ! /proc/$pid/cwd -ef $1 ]] || return 0
  done
  return 1
}

# Argument: an address or a host name.
listens_on() {
  local any=0.0.0.0 list=,${listen// /},
  [[ $1 != *:* ]] || any=::
  [[ $list == *,\*,* || $list == *,"$1",* || ($1 != \* && $list == *,"$any",*) ]]
}

listens_on_address() { listens_on "$address"; }

# Arguments: the port and the list of addresses of the running server.
check_addresses_kept() {
  local item items hint="Correct the files in $config_dir, or apply them first: systemctl restart $unit"
  [[ $1 == "$port" ]] || refuse "the server listens on port $1, but its next start would use port $port" "$hint"
  IFS=', ' read -ra items <<<"$2"
  for item in "${items[@]}"; do
    listens_on "$item" || refuse "the server listens on '$2', but its next start would use '$listen'" "$hint"
  done
}

# Arguments: the name and the value of a setting that names a key, a certificate or a similar file.
check_not_left_behind() {
  local path=${2#FILE:}
  [[ $path != /* || $original == "$shared" ]] || ! is_within "$(realpath -m -- "$path")" "$original" ||
    refuse "$1 is $2, but the service will no longer use $original" "Copy the file to /etc on every node, and set that path"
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

# step_stop reloads systemd, so the checks must see the unit as its files describe it.
check_loaded() {
  local file is_stale
  [[ $(unit_property LoadState) == loaded ]] || refuse "the unit $unit is missing or masked" "Install the service on every node"
  is_stale=$(unit_property NeedDaemonReload)
  # NeedDaemonReload misses a new directory of drop-ins.
  for file in /etc/systemd/system/{"$unit","${unit/@*/@}"}.service.d/*.conf; do
    [[ "$(unit_property DropInPaths) " == *"/${file##*/} "* ]] || is_stale=yes
  done
  [[ $is_stale == no ]] || refuse "the files of $unit have changed since systemd read them" "Run: systemctl daemon-reload"
}

check_unit() {
  local trigger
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

# The systemd-unit plug-in refuses a unit that systemd reaches from default.target. This follows the same dependencies.
# Arguments: the units whose dependency on $unit will be removed.
check_not_at_boot() {
  local boot name parent i queue=("$unit")
  local -A first=(["$unit"]='')  # For each unit in the queue, the last unit on its way to $unit.
  boot=$(systemctl show -P Id default.target)
  for ((i = 0; i < ${#queue[@]}; i++)); do
    name=${queue[i]}
    for parent in $(systemctl show -P WantedBy,RequiredBy,UpheldBy,BoundBy,TriggeredBy -- "$name"); do
      [[ -z ${first[$parent]+seen} ]] || continue
      ((i > 0)) || [[ " $* " != *" $parent "* ]] || continue
      first[$parent]=${first[$name]:-$parent}
      queue+=("$parent")
      [[ $parent == "$boot" ]] || continue
      name=${first[$parent]}
      [[ $name != *.target ]] || refuse "$name would start $unit at boot" "Remove that dependency. Show it with: systemctl cat $name"
      refuse "$name would start $unit at boot" "Remove its dependency on $unit, or run: systemctl disable --now $name"
    done
  done
}

# Prints the units whose dependency on $unit step_stop removes.
boot_links() {
  local link
  [[ $unit != *@* ]] || echo "${unit%@*}.service"
  for link in /etc/systemd/system/*.{wants,requires}/"$unit".service; do
    link=${link%.*/*}
    echo "${link##*/}"
  done
}

# The unit must see the same directory as we do, on a writable mount. The nearest existing parent stands for $shared.
check_sandbox() {
  local directory=$shared granted seen expected
  mountpoint -q "$mount_point" || directory=${mount_point%/*}/.
  until [[ -d $directory ]]; do directory=${directory%/*}; directory=${directory:-/}; done
  directory=$(realpath -- "$directory")
  expected="$(stat -c %d:%i "$directory") rw*"
  # A path below that parent can be an exception, which takes effect once the path exists.
  for granted in $(unit_property ReadWritePaths,BindPaths); do
    granted=$(realpath -m -- "/${granted#*/}")
    granted=${granted%%:*}
    ! is_within "$shared" "$granted" || [[ -e $granted ]] || expected='[0-9]*'
  done
  # shellcheck disable=SC2016,SC2053  # the inner shell expands its argument, and $expected is a pattern
  seen=$(in_unit sh -c 'cd "$1" && echo $(stat -c %d:%i .) $(findmnt -nro VFS-OPTIONS -T . | tail -n 1)' sh "$directory" 2>&1) && [[ $seen == $expected ]] ||
    refuse "$unit cannot write to $shared, because its user or its sandbox has no write access to $directory" \
      "Set another MountPoint, or change ProtectHome, ProtectSystem or ReadWritePaths with: systemctl edit $unit"
}

# Asks the kernel whether an enforcing profile of the server allows a file below $shared, as aa_query_file_path(2) does.
check_apparmor() {
  local apparmor=/sys/kernel/security/apparmor profile pid name mask allow deny query read_write=6 profiles=("$program" "${program##*/}")
  [[ -e $apparmor/profiles ]] || return 0
  profile=$(unit_property AppArmorProfile)
  [[ -z $profile ]] || profiles=("${profile#-}")
  pid=$(unit_property MainPID)
  if [[ -e /proc/$pid/attr/apparmor/current ]]; then profiles+=("$(sed 's/ (.*)$//' "/proc/$pid/attr/apparmor/current")"); fi
  for profile in "${profiles[@]}"; do
    grep -qxF -- "$profile (enforce)" "$apparmor/profiles" || continue
    allow=0 deny=0
    exec {query}<>"$apparmor/.access"
    printf 'label\0%s\0\2%s' "$profile" "$shared/directory/file" >&"$query"
    while read -r name mask; do
      case $name in allow) allow=$mask ;; deny) deny=$mask ;; esac
    done < <(cat <&"$query")
    exec {query}<&-
    (((allow & ~deny & read_write) == read_write)) ||
      refuse "the AppArmor profile $profile does not let the server write to $shared" \
        "Add the rules '$shared/ r,' and '$shared/** rwk,' to its file in /etc/apparmor.d/local, and run: systemctl reload apparmor"
  done
}

# Argument: the DataDirectoryCommand, which the systemd-unit plug-in runs before each start. It splits the words in the same way.
check_data_directory_command() {
  local i character quote='' word words=() output
  for ((i = 0; i <= ${#1}; i++)); do
    character=${1:i:1}
    if [[ $character == \\ && $quote != \' ]]; then
      i=$((i + 1))
      word+=${1:i:1}
    elif [[ -n $quote ]]; then
      if [[ $character == "$quote" ]]; then quote=''; else word+=$character; fi
    elif [[ $character == [\"\'] ]]; then
      quote=$character word+=''
    elif [[ $character == [^$' \t\n'] ]]; then
      word+=$character
    elif [[ -v word ]]; then
      words+=("$word")
      unset word
    fi
  done
  output=$(with_draft env -- "${words[@]}" 2>&1) && [[ ${output##*$'\n'} == /* ]] &&
    is_within "$(realpath -m -- "${output##*$'\n'}")" "$mount_point" ||
    refuse "with the new settings, DataDirectoryCommand prints '$output' instead of $shared" \
      "Correct that property of the service. Show the resources with: holdfast resource list"
}

# Tries the new settings on a copy of the configuration. Argument: the DataDirectoryCommand.
check_next_start() {
  local text original=$configured
  text=$(new_settings)
  local draft=$scratch/config configured listen port
  cp -aT -- "$config_dir/" "$draft"
  rm -f -- "$draft/${config_file##*/}"
  (umask 022 && printf '%s\n' "$text" >"$draft/${config_file##*/}")
  read_settings
  check_draft
  [[ -z $1 ]] || check_data_directory_command "$1"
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

# Changes nothing. Arguments: as for check_source, and the DataDirectoryCommand.
step_check() {
  check_loaded
  read_settings
  check_unit
  if [[ $role != running ]]; then
    check_dependents
    # shellcheck disable=SC2046  # names of units have no spaces
    check_not_at_boot $(boot_links)
  fi
  check_mount_point
  check_sandbox
  check_apparmor
  check_settings
  check_next_start "${2-}"
  if [[ $role == source ]] && is_active; then check_server; fi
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
  check_not_at_boot  # A link that has just been removed can have hidden a dependency.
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
  local text
  read_settings
  [[ $role != standby ]] || check_standby
  text=$(new_settings)
  replace_file "$config_file" "$text"
  admit_clients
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
  if [[ -e $saved/was-source && -n $original ]]; then
    [[ -d $original ]] || refuse "the original data directory $original no longer exists" "Restore that directory first"
    configured=$original check_data
  elif [[ $role != standby ]]; then
    read_settings
    [[ $role == source && $configured != "$shared" ]] ||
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
  rm -rf -- "$scratch"
  mkdir -- "$scratch"
  trap 'rm -rf -- "$scratch"' EXIT
  find_service
fi
"step_$step" "$@"
report finished "$step"
