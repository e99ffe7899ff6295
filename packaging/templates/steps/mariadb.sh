# shellcheck shell=bash
# Moves the data of MariaDB. common.sh describes these functions.
# shellcheck disable=SC2034,SC2154  # variables are shared with common.sh
user=mysql
programs='mariadbd|mysqld'

supports_unit() { [[ $unit == mariadb ]]; }

# Arguments: name, default. The last value counts, and an option without a value means 1.
setting() {
  local name text value=$2
  while IFS='=' read -r name text; do
    name=${name//_/-}
    [[ $name != "--$1" && $name != "--loose-$1" ]] || value=${text:-1}
  done <<<"$settings"
  echo "$value"
}

read_settings() {
  config_dir=/etc/mysql/mariadb.conf.d
  [[ -d $config_dir ]] || config_dir=/etc/my.cnf.d
  [[ -d $config_dir && $(mariadbd --no-defaults --version) =~ Ver\ ([0-9]+\.[0-9]+) ]] ||
    refuse "MariaDB is not installed" "Install the MariaDB server on every node"
  version=${BASH_REMATCH[1]}
  settings=$(my_print_defaults --mysqld)
  configured=$(realpath -m -- "$(setting datadir /var/lib/mysql)")
  listen=$(setting bind-address '*')
  [[ $listen != :: ]] || listen='*'
  port=$(setting port 3306)
}

# Tries the option in our file, in a private mount namespace.
check_not_overridden() {
  local settings copy
  copy=$(mktemp -d)
  cp -RL "$config_dir" "$copy/files"
  printf '[mysqld]\n%s = trial\n' "$1" >>"$copy/files/zz-holdfast.cnf"
  # shellcheck disable=SC2016  # the inner shell expands its arguments
  settings=$(unshare --mount sh -c 'mount --bind "$1" "$2" && my_print_defaults --mysqld' sh "$copy/files" "$config_dir")
  rm -r "$copy"
  [[ $(setting "$1" '') == trial ]] ||
    refuse "$1 is set after $config_dir/zz-holdfast.cnf, probably in my.cnf" "Move that setting to an earlier file in $config_dir"
}

check_settings() {
  local name value
  [[ -z $clients ]] || refuse "MariaDB has no use for Clients" "Omit Clients. Each MariaDB account names its own hosts"
  [[ $(systemctl show -P Environment -P ExecStart -- "$unit") != *--@(defaults|datadir|log?bin|innodb)* ]] ||
    refuse "the unit $unit passes storage options to the server" "Move these options to a file in $config_dir"
  for name in skip-networking wsrep-on; do
    value=$(setting "$name" 0)
    [[ ${value,,} == @(0|off|false) ]] || refuse "the option $name is set" "Remove it from the files in $config_dir"
  done
  # An absolute path does not follow datadir, even if it leads into the current data directory.
  for name in innodb-{data-home-dir,data-file-path,log-group-home-dir,undo-directory} aria-log-dir-path {log-bin,relay-log}{,-index} \
    {master,relay-log}-info-file log-{basename,tc} rocksdb-{datadir,wal-dir}; do
    value=$(setting "$name" '')
    [[ $value != @(/*|*\;/*|*..*) ]] || is_within "$value" "$shared" ||
      refuse "$name is $value, which would stay outside the shared data directory" "Move these files into the data directory, and set a relative path"
  done
  [[ $configured == "$shared" ]] || check_not_overridden datadir
  listens_on_address || check_not_overridden bind-address
  listens_on_address || printf '%s\n' 10.11 "$version" | sort -CV ||
    refuse "MariaDB $version cannot listen on both $listen and $address" "Set bind-address to $address or to *"
}

check_data() {
  local found
  [[ -d $configured/mysql ]] || refuse "$configured has no MariaDB data" "Restore the data, or correct datadir in $config_dir"
  # An .isl file belongs to a table with DATA DIRECTORY. An .index file lists binary logs.
  found=$(find "$configured" -ignore_readdir_race -type f \( -name '*.isl' -o \( -name '*.index' -exec grep -q '^/' {} \; \) \) -print -quit)
  [[ -z $found ]] ||
    refuse "$found names files that would stay outside the shared data directory" "Move these tables or logs into the data directory"
}

# Some packages create an empty database "test".
own_data() {
  find -L "$configured" -ignore_readdir_race -mindepth 2 -maxdepth 2 \( -name '*.frm' -o -name db.opt \) \
    -regextype posix-extended ! -regex '.*/((mysql|performance_schema|sys)/[^/]*|test/db.opt)' -printf '%h\n' -quit
}

leave_boot() { :; }

configure() {
  local file=$config_dir/zz-holdfast.cnf text='[mysqld]'  # The server reads the files in alphabetical order.
  [[ ! -e $file ]] || text=$(<"$file")
  [[ $configured == "$shared" ]] || text+=$'\n'"datadir = $shared"
  listens_on_address || text+=$'\n'"bind-address = $listen,$address"
  replace_file "$file" "$text"
}

# ping also succeeds if the server refuses the login.
probe() { mariadb-admin --no-defaults --skip-ssl --host="$address" --port="$1" --connect-timeout=10 ping; }
