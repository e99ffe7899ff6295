# shellcheck shell=bash
# Moves the data of PostgreSQL, as Debian and Ubuntu package it. common.sh describes these functions.
# shellcheck disable=SC2034,SC2154  # variables are shared with common.sh
user=postgres
programs=postgres

supports_unit() { [[ $unit =~ ^postgresql@[0-9]+-[A-Za-z0-9_.-]+$ ]]; }

# Arguments: name, default.
setting() {
  local pattern=$'\n'"$1 = '?([^'"$'\n'"]*)"
  if [[ $'\n'$settings =~ $pattern ]]; then echo "${BASH_REMATCH[1]}"; else echo "$2"; fi
}

read_settings() {
  local instance=${unit#*@}
  version=${instance%%-*}
  config_dir=/etc/postgresql/$version/${instance#*-}
  [[ -f $config_dir/postgresql.conf && -x /usr/lib/postgresql/$version/bin/postgres ]] ||
    refuse "the PostgreSQL cluster $instance is not installed" "Compare the Version and Cluster of the group with the output of: pg_lsclusters"
  # The settings of ALTER SYSTEM are in the data directory, so those of a standby will not apply.
  if [[ $role == standby ]]; then
    settings=$(pg_conftool "$config_dir/postgresql.conf" show all)
  else
    settings=$(pg_conftool "$version" "${instance#*-}" show all)
  fi
  configured=$(realpath -m -- "$(setting data_directory "$config_dir")")
  listen=$(setting listen_addresses localhost)
  port=$(setting port 5432)
  hba_file=$(setting hba_file "$configured/pg_hba.conf")
}

# pg_conftool edits only the first line of postgresql.conf that sets a value. Arguments: name, hint.
check_not_overridden() {
  local files places=("$config_dir")
  [[ $role == standby ]] || places+=("$configured/postgresql.auto.conf")
  # grep also fails if nothing matches, or if the data directory is not mounted.
  files=$(grep -RsHioE --include='*.conf' "^\s*$1\b" "${places[@]}" | cut -d: -f1) || true
  [[ -z $files || $files == "$config_dir/postgresql.conf" ]] || refuse "$1 is set twice or outside postgresql.conf: $files" "$2"
}

check_settings() {
  local file
  for file in "$config_dir/"{postgresql,start}.conf "$hba_file"; do
    if [[ -L $file || $file != /* ]] || is_within "$file" "$configured"; then
      refuse "$file is a symbolic link or is in the data directory" "Use a regular file in $config_dir"
    fi
  done
  [[ $configured == "$shared" ]] || check_not_overridden data_directory "Set it once, in postgresql.conf"
  listens_on_address || check_not_overridden listen_addresses "Add $address to that setting, and repeat the command"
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

configure() {
  local draft=$saved/draft.conf rule="host all all $clients scram-sha-256" text
  [[ $role == standby ]] || role=standby read_settings  # Equal files get equal changes.
  cp "$config_dir/postgresql.conf" "$draft"
  pg_conftool "$draft" set data_directory "$shared"
  listens_on_address || pg_conftool "$draft" set listen_addresses "${listen:+$listen,}$address"
  # pg_conftool takes a single IPv4 address for a number, and omits the quotes.
  text=$(sed -E "s/^(\s*listen_addresses[ =]+)([0-9.]+)/\1'\2'/" "$draft")
  replace_file "$config_dir/postgresql.conf" "$text"
  rm "$draft"
  [[ -n $clients ]] || return 0
  text=$(<"$hba_file")
  grep -qxF "$rule" "$hba_file" || replace_file "$hba_file" "$text"$'\n'"$rule"
  [[ $role != running ]] || systemctl reload -- "$unit"
}

probe() { pg_isready --host="$address" --port="$1" --timeout=10; }
