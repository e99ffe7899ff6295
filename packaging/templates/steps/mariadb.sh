# shellcheck shell=bash
# Moves the data of MariaDB. common.sh describes these functions.
# shellcheck disable=SC2034,SC2154  # variables are shared with common.sh
user=mysql
programs='mariadbd|mysqld'

supports_unit() { [[ $unit == mariadb ]]; }

declare -A options

find_service() {
  config_dir=/etc/mysql/mariadb.conf.d
  [[ -d $config_dir ]] || config_dir=/etc/my.cnf.d
  [[ -d $config_dir && $(mariadbd --no-defaults --version) =~ Ver\ ([0-9]+\.[0-9]+) ]] ||
    refuse "MariaDB is not installed" "Install the MariaDB server on every node"
  version=${BASH_REMATCH[1]}
  program=$(command -v mariadbd)
  config_file=$config_dir/zz-holdfast.cnf  # The server reads the files in alphabetical order.
}

# Sets the array $words to the strings in a property of the unit. `systemctl show` would lose their boundaries.
read_words() {
  local text word pattern='"(([^"\\]|\\.)*)"(.*)'
  text=$(busctl get-property org.freedesktop.systemd1 "/org/freedesktop/systemd1/unit/${unit}_2eservice" org.freedesktop.systemd1.Service "$1")
  words=()
  while [[ $text =~ $pattern ]]; do
    text=${BASH_REMATCH[3]}
    # shellcheck disable=SC2059  # busctl uses the escapes of a format
    printf -v word -- "${BASH_REMATCH[1]//%/%%}"
    words+=("$word")
  done
}

# Sets the array $server to the arguments of in_unit that make the unit's own command print its options.
# Argument: further options of the server, which need no quotes.
prepare_question() {
  local words word name='/(mariadbd|mysqld)' more="--help --verbose ${1-}"
  # Even with --help, the server opens tables for writing.
  server=(--property={ProtectSystem=strict,ReadWritePaths=})
  [[ $(unit_property ProtectHome) != no ]] || server+=(--property=ProtectHome=read-only)
  # Debian's command first runs this script, which can start a recovery.
  [[ ! -e /usr/bin/galera_recovery ]] || server+=(--property=BindReadOnlyPaths=/bin/true:/usr/bin/galera_recovery)
  [[ -z $draft ]] || server+=(--property="BindReadOnlyPaths=$draft:$config_dir")
  read_words Environment
  server+=("${words[@]/#/--setenv=}")
  read_words EnvironmentFiles
  server+=("${words[@]/#/--property=EnvironmentFile=-}")
  read_words ExecStart  # The path of the program, and then its arguments from the 0th.
  if [[ ${words[0]-} =~ $name$ ]]; then
    read -ra word <<<"$more"
    server+=(-- "${words[0]}" "${words[@]:2}" "${word[@]}")
  elif [[ ${#words[@]} == 4 && ${words[0]} == */@(sh|bash) && ${words[3]} =~ exec\ [^\ ]*$name(\ [^\;\&\|#$'\n']*)?$ ]]; then
    server+=(-- "${words[0]}" "${words[2]}" "${words[3]} $more")
  else
    refuse_unknown "the command of $unit does not end with a call of mariadbd" "Make ExecStart run mariadbd. Show the unit with: systemctl cat $unit"
  fi
}

# Prints the errors of the last question, without those that the read-only files cause.
server_errors() { sed -E '/Read-only file system|mysql.plugin|\[(Note|Warning)\]/d; s/.*\[ERROR\] //' "$scratch/errors"; }

# Also fills $options. An option without a value is empty.
read_settings() {
  local server name value status=0
  prepare_question
  # The server cannot load the plug-ins of INSTALL SONAME here. It reports their options as errors, but still prints its table.
  in_unit "${server[@]}" >"$scratch/help" 2>"$scratch/errors" || status=$?
  options=()
  while read -r name value; do
    options[$name]=${value#'(No default value)'}
  done < <(sed -n '/^Variables (--/,/^$/ { /^[a-z]/p }' "$scratch/help")
  [[ ${options[datadir]-} == /* ]] ||
    refuse_unknown "mariadbd --help --verbose exited with status $status: $(server_errors)" "Correct the options of the server, and repeat the command"
  configured=$(realpath -m -- "${options[datadir]}")
  listen=$(addresses_of "${options[bind-address]}")
  port=${options[port]}
}

# Argument: a value of bind-address. skip-bind-address sets it to 0.
addresses_of() {
  case $1 in
    '' | ::) echo '*' ;;
    0) echo 0.0.0.0 ;;
    *) echo "$1" ;;
  esac
}

check_settings() {
  local name
  [[ -z $clients ]] || refuse "MariaDB has no use for Clients" "Omit Clients. Each MariaDB account names its own hosts"
  for name in skip-networking wsrep-on; do
    [[ ${options[$name]-} != TRUE ]] || refuse "the option $name is set" "Remove it from the files in $config_dir, or from the unit"
  done
  listens_on_address || printf '%s\n' 10.11 "$version" | sort -CV ||
    refuse "MariaDB $version cannot listen on both $listen and $address" "Set bind-address to $address or to *"
}

new_settings() {
  if [[ -e $config_file ]]; then printf '%s\n' "$(<"$config_file")"; else echo '[mysqld]'; fi
  [[ $configured == "$shared" ]] || printf '%s\n' "datadir = $shared" \
    '# Each package update runs mariadb-install-db. It must not create databases below the mount point of a standby.' \
    '[mariadb-install-db]' 'datadir = /var/lib/mysql' '[mysqld]'
  listens_on_address || echo "bind-address = $listen,$address"
}

check_draft() {
  local name value hint="Move that setting to an earlier file in $config_dir" place="after $config_file, in a later file, in my.cnf or by the unit"
  [[ $configured == "$shared" ]] || refuse "datadir is set $place" "$hint"
  listens_on_address || refuse "bind-address is set $place" "$hint"
  # An absolute path does not follow datadir, even if it leads into the current data directory.
  for name in log-{basename,tc} innodb-{data-home-dir,data-file-path,log-group-home-dir,undo-directory} aria-log-dir-path \
    {log-bin,relay-log}{,-index} {master,relay-log}-info-file rocksdb-{datadir,wal-dir}; do
    value=${options[$name]-}
    [[ $value == @(/*|*\;/*|*..*) ]] && ! is_within "$value" "$shared" || continue
    hint="Move these files into the data directory, and set a relative path"
    ! is_within "$value" "$original" || hint="Set a relative path, and run: systemctl restart $unit"
    refuse "$name is $value, which would stay outside the shared data directory" "$hint"
  done
  for name in ssl-{ca,capath,cert,crl,crlpath,key} file-key-management-file{name,key} {des-key,init}-file; do
    check_not_left_behind "$name" "${options[$name]-}"
  done
}

check_server() {
  local answer name value path paths server
  local -A running
  answer=$(HOME=~root mariadb --protocol=socket --socket="${options[socket]}" --connect-timeout=10 --batch --raw --skip-column-names --execute="
    SHOW GLOBAL VARIABLES; SELECT 'libraries', COALESCE(GROUP_CONCAT(DISTINCT dl SEPARATOR ' '), '') FROM mysql.plugin" 2>&1) ||
    refuse_unknown "the running server does not answer root: $answer" "Put the password of root into /root/.my.cnf, or first run: systemctl stop $unit"
  while read -r name value; do
    [[ -z $name ]] || running[$name]=$value
  done <<<"$answer"
  for name in innodb_{data_home_dir,data_file_path,log_group_home_dir,undo_directory} aria_log_dir_path {log_bin,relay_log}_{basename,index} \
    relay_log_info_file rocksdb_{datadir,wal_dir}; do
    IFS=';' read -ra paths <<<"${running[$name]-}"
    for path in "${paths[@]}"; do
      is_within "$(cd "$configured" && realpath -m -- "$path")" "$configured" ||
        refuse "in the running server, $name is ${running[$name]}, which is outside the data directory" \
          "Stop $unit, move these files into the data directory, and start it again"
    done
  done
  check_addresses_kept "${running[port]}" "$(addresses_of "${running[bind_address]}")"
  # With the plug-ins of the running server, every unknown option is an error that would stop the next start.
  prepare_question "$(tr ' ' '\n' <<<"${running[libraries]}" | sed -nE 's/^[A-Za-z0-9_.-]+$/--plugin-load-add=&/p' | tr '\n' ' ')"
  in_unit "${server[@]}" >/dev/null 2>"$scratch/errors" ||
    refuse "the server would not start again: $(server_errors)" "Correct the options of the server, and repeat the command"
}

check_data() {
  local found
  [[ -d $configured/mysql ]] || refuse "$configured has no MariaDB data" "Restore the data, or correct datadir in $config_dir"
  # An .isl file belongs to a table with DATA DIRECTORY.
  found=$(find "$configured" -ignore_readdir_race -type f -name '*.isl' -print -quit)
  [[ -z $found ]] || refuse "$found names files that would stay outside the shared data directory" "Move these tables into the data directory"
  # An .index file lists binary logs or relay logs.
  found=$(find "$configured" -ignore_readdir_race -type f -name '*.index' -exec grep -q '^/' {} \; -print -quit)
  [[ -z $found ]] || refuse "$found lists logs by absolute paths, which would not follow the data directory" \
    "Restart $unit with a relative path for these logs. Then remove the old binary logs with: PURGE BINARY LOGS TO '$(sed -n '$s,.*/,,p' "$found")'"
}

# Some packages create an empty database "test".
own_data() {
  find -L "$configured" -ignore_readdir_race -mindepth 2 -maxdepth 2 \( -name '*.frm' -o -name db.opt \) \
    -regextype posix-extended ! -regex '.*/((mysql|performance_schema|sys)/[^/]*|test/db.opt)' -printf '%h\n' -quit
}

leave_boot() { :; }
admit_clients() { :; }

# ping also succeeds if the server refuses the login.
probe() { mariadb-admin --no-defaults --skip-ssl --host="$address" --port="$1" --connect-timeout=10 ping; }
