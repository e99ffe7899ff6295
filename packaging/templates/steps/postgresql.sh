# shellcheck shell=bash
# Moves the data of PostgreSQL, as Debian and Ubuntu package it. common.sh describes these functions.
# shellcheck disable=SC2034,SC2154  # variables are shared with common.sh
user=postgres
programs=postgres

supports_unit() { [[ $unit =~ ^postgresql@[0-9]+-[A-Za-z0-9_.-]+$ ]]; }

find_service() {
  local instance=${unit#*@}
  version=${instance%%-*}
  program=/usr/lib/postgresql/$version/bin/postgres
  config_dir=/etc/postgresql/$version/${instance#*-}
  config_file=$config_dir/postgresql.conf
  [[ -f $config_file && -x $program ]] ||
    refuse "the PostgreSQL cluster $instance is not installed" "Compare the Version and Cluster of the group with the output of: pg_lsclusters"
}

# Arguments: a file, a command. Runs the command as the owner of the file.
as_owner_of() {
  local groups=--init-groups
  [[ $(stat -Lc %U "$1") != UNKNOWN ]] || groups=--clear-groups
  with_draft setpriv --reuid="$(stat -Lc %u "$1")" --regid="$(stat -Lc %g "$1")" "$groups" "${@:2}"
}

# Sets the array $arguments to the options that pg_ctlcluster passes from pg_ctl.conf to the server.
read_arguments() {
  local text='' words=() i
  [[ $(unit_property ExecStart) == *"/pg_ctlcluster --skip-systemctl-redirect ${unit#*@} start ;"* ]] ||
    refuse_unknown "$unit has its own ExecStart" "Move its options to $config_file. Show the unit with: systemctl cat $unit"
  [[ ! -e $config_dir/pg_ctl.conf ]] || text=$(pg_conftool "$config_dir/pg_ctl.conf" show all | sed -n 's/^pg_ctl_options = //p')
  text=${text#\'}
  read -ra words <<<"${text%\'}"
  arguments=()
  for ((i = 0; i < ${#words[@]}; i++)); do
    case ${words[i]} in
      -o) arguments+=("${words[++i]-}") ;;
      -[Dpo]* | --[po]*) refuse_unknown "pg_ctl_options has ${words[i]}" "Move that option from $config_dir/pg_ctl.conf to $config_file" ;;
    esac
  done
}

# Prints a setting. Arguments: its name, further options of the server.
setting() {
  as_owner_of "$config_file" "$program" -C "$1" -D "$config_dir" "${arguments[@]}" "${@:2}" 2>"$scratch/errors" ||
    refuse_unknown "postgres -C $1 failed: $(<"$scratch/errors")" "Correct the configuration in $config_dir, and repeat the command"
}

read_settings() {
  local data
  read_arguments
  data=$(setting data_directory)
  configured=$(realpath -m -- "$data")
  # The settings of ALTER SYSTEM move with the data, so those of a standby will not apply.
  [[ -e $data ]] || data=${original:-$data}
  [[ $role != standby ]] || data=/nonexistent
  arguments+=(-c "data_directory=$data")
  listen=$(setting listen_addresses)
  port=$(setting port)
  hba_file=$(setting hba_file)
}

# Arguments: the data directory, a query. Asks the running server, which has written its port and its socket directory to postmaster.pid.
query() {
  local lines
  mapfile -t lines <"$1/postmaster.pid"
  draft='' as_owner_of "$1" "${program%/*}/psql" --no-psqlrc --no-password -At --port="${lines[3]}" --host="${lines[4]:-localhost}" -d template1 -c "$2"
}

check_settings() {
  local file
  for file in "$config_dir/"{postgresql,start}.conf "$hba_file"; do
    if [[ -L $file ]] || is_within "$file" "$configured"; then
      refuse "$file is a symbolic link or is in the data directory" "Use a regular file in $config_dir"
    fi
  done
  [[ -f $hba_file ]] || refuse "hba_file is $hba_file, which does not exist" "Set the absolute path of a file in $config_dir"
}

new_settings() {
  local copy=$scratch/new.conf
  [[ $role == standby ]] || role=standby read_settings  # Equal files get equal changes.
  cp "$config_file" "$copy"
  pg_conftool "$copy" set data_directory "$shared"
  listens_on_address || pg_conftool "$copy" set listen_addresses "${listen:+$listen,}$address"
  # pg_conftool takes a single IPv4 address for a number, and omits the quotes.
  sed -E "s/^(\s*listen_addresses[ =]+)([0-9.]+)/\1'\2'/" "$copy"
}

# pg_conftool edits only the first line of postgresql.conf that sets a value. Arguments: name, hint.
refuse_override() {
  local place
  if ! is_active || ! place=$(query "$original" "SELECT string_agg(sourcefile || ':' || sourceline, ', ') FROM pg_file_settings WHERE name = '$1'"); then
    place=
  fi
  refuse "$1 is set twice, in an included file, by ALTER SYSTEM or in pg_ctl.conf${place:+: $place}" "$2"
}

check_draft() {
  local name value
  [[ $configured == "$shared" ]] || refuse_override data_directory "Set it once, in postgresql.conf"
  listens_on_address || refuse_override listen_addresses "Add $address to that setting, and repeat the command"
  for name in ssl_{ca,cert,crl,dh_params,key}_file krb_server_keyfile ident_file $( ((version < 14)) || echo ssl_crl_dir); do
    value=$(setting "$name")
    check_not_left_behind "$name" "$value"
  done
}

# check_unit has compared the data directory of the server.
check_server() {
  local answer
  answer=$(query "$configured" "SELECT current_setting('port'), current_setting('listen_addresses')" 2>&1) ||
    refuse "the running server does not answer its owner: $answer" \
      "Let $user log in with the method peer in $hba_file, or first run: systemctl stop $unit"
  answer=${answer##*$'\n'}  # Warnings come first.
  check_addresses_kept "${answer%%|*}" "${answer#*|}"
}

# Tablespaces and a separate pg_wal are symbolic links, which common.sh refuses.
check_data() {
  [[ -f $configured/global/pg_control ]] || refuse "$configured has no PostgreSQL data" "Restore the data, or correct data_directory in $config_dir/postgresql.conf"
}

# Databases, tables and tablespaces that a user creates have numbers from 16384.
own_data() {
  find -L "$configured" -ignore_readdir_race -maxdepth 3 |
    awk -F/ '/\/(base|pg_tblspc)\// && $NF ~ /^[0-9]+$/ && $NF >= 16384 && !found++'
}

leave_boot() { replace_file "$config_dir/start.conf" manual; }

admit_clients() {
  local rule="host all all $clients scram-sha-256" text
  [[ -n $clients ]] || return 0
  text=$(<"$hba_file")
  grep -qxF "$rule" "$hba_file" || replace_file "$hba_file" "$text"$'\n'"$rule"
  [[ $role != running ]] || systemctl reload -- "$unit"
}

probe() { pg_isready --host="$address" --port="$1" --timeout=10; }
