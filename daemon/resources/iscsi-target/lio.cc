#include "resources/iscsi-target/lio.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <sstream>

#include "base/crc32c.h"
#include "base/io/user_file.h"
#include "base/text/saved_text.h"

namespace holdfast::lio {
namespace {

constexpr const char* root = "/sys/kernel/config/target";

// $1 = start or end, $2 = name of the target, $3 = number of its backstores. Then, for start: portals, units
// as NUMBER=SERIAL=DEVICE, initiators, file with credentials. None of the words has a blank or a wildcard in
// it.
constexpr const char* script = R"sh(
root=/sys/kernel/config/target
target=$root/iscsi/$2 group=$root/iscsi/$2/tpgt_1 store=$root/core/iblock_$3

refuse() { echo "$*"; exit 1; }
put() { printf %s "$1" 2>/dev/null >"$2" || refuse "the kernel refuses '$1' for ${2#$root/}"; }
make() { mkdir -p "$1" 2>/dev/null || refuse "the kernel refuses to make ${1#$root/}"; }

log_in() {
  [ -n "$user" ] || return 0
  put "$user" "$1/userid"
  printf %s "$password" 2>/dev/null >"$1/password" || refuse "the kernel refuses the password of $user"
}

start() {
  modprobe -a configfs target_core_mod target_core_iblock iscsi_target_mod || refuse "this kernel has no iSCSI target"
  mountpoint -q /sys/kernel/config || mount -t configfs none /sys/kernel/config || exit 1
  make "$root/iscsi"
  make "$group"
  for unit in $2; do
    number=${unit%%=*} unit=${unit#*=}
    make "$store/unit$number"
    put "udev_path=${unit#*=}" "$store/unit$number/control"
    put "${unit%%=*}" "$store/unit$number/wwn/vpd_unit_serial"
    cause=$(env printf 1 2>&1 >"$store/unit$number/enable") ||
      refuse "the kernel cannot open ${unit#*=} exclusively:${cause##*:}. Show its users: lsblk ${unit#*=}"
    make "$group/lun/lun_$number"
    ln -s "$store/unit$number" "$group/lun/lun_$number/unit" || exit 1
  done
  user= password=
  if [ -n "$4" ]; then
    read -r user password <"$4" || refuse "the login is gone"
  fi
  put "$([ -n "$user" ] && echo 1 || echo 0)" "$group/attrib/authentication"
  if [ -z "$3" ]; then
    # They keep their entry, and with it their reservations, over a logout.
    put 1 "$group/attrib/generate_node_acls"
    put 1 "$group/attrib/cache_dynamic_acls"
    put 0 "$group/attrib/demo_mode_write_protect"
    log_in "$group/auth"
  fi
  for initiator in $3; do
    make "$group/acls/$initiator"
    for lun in "$group"/lun/lun_*; do
      make "$group/acls/$initiator/${lun##*/}"
      ln -s "$lun" "$group/acls/$initiator/${lun##*/}/unit" || exit 1
    done
    log_in "$group/acls/$initiator/auth"
  done
  put 1 "$group/enable"
  for portal in $1; do make "$group/np/$portal"; done
}

end() {
  for lun in "$target"/tpgt_*/lun/lun_*; do
    [ -d "$store" ] || [ ! -d "$lun" ] || refuse "another program already serves a target with this name"
  done
  for portal in "$group"/np/*; do [ ! -d "$portal" ] || rmdir "$portal"; done
  [ ! -d "$group" ] || echo 0 >"$group/enable"
  for lun in "$group"/acls/*/lun_* "$group"/lun/lun_*; do
    [ -d "$lun" ] || continue
    find "$lun" -maxdepth 1 -type l -exec rm {} +
    rmdir "$lun"
  done
  for left in "$group"/acls/* "$group" "$target" "$store"/unit* "$store"; do [ ! -d "$left" ] || rmdir "$left"; done
  [ ! -d "$target" ] && [ ! -d "$store" ]
}

verb=$1
shift 3
"$verb" "$@"
)sh";

Status run(const char* verb, const std::string& name, const std::vector<std::string>& rest, Duration limit,
           const KeepWaiting& keep_waiting) {
  // Backstores are numbered by whoever makes them; this is nobody else's number.
  const std::string number = std::to_string(crc32c(name.data(), name.size()));
  std::vector<std::string> command = {"sh", "-c", script, "iscsi-target", verb, name, number};
  command.insert(command.end(), rest.begin(), rest.end());
  HOLDFAST_TRY(auto outcome, run_program(command, limit, keep_waiting));
  if (outcome.exit_code == 0) return {};
  while (outcome.output.ends_with("\n")) outcome.output.pop_back();
  return fail(ErrorCode::io,
              fmt::format("Cannot {} target {}: {}", verb, name, outcome.output.substr(0, 400)));
}

// 'USER PASSWORD' of a file, however an editor saved it.
Result<std::string> read_login(const std::string& file) {
  HOLDFAST_TRY(const std::string bytes, read_bytes(file, small_file_bytes_max));
  const std::string text = text_of(bytes, file).value_or(bytes);  // the kernel minds no character set
  for (auto& line : split(text, '\n')) {
    if (line.ends_with('\r')) line.pop_back();
    std::istringstream words(line);
    std::string user, password;
    words >> user >> password;
    if (user.empty() || user.starts_with('#')) continue;
    if (password.empty()) break;
    return line + "\n";
  }
  return fail(ErrorCode::invalid_argument,
              fmt::format("Cannot read the credentials: {} has no line 'USER PASSWORD'", file));
}

// A file that only programs of this process's user can read, as long as it is there: what is in it stands in
// no list of processes.
class PrivateFile {
 public:
  explicit PrivateFile(const std::string& text) : fd_(memfd_create("login", MFD_CLOEXEC)) {
    good_ = fd_ >= 0 && write(fd_, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  }
  ~PrivateFile() {
    if (fd_ >= 0) close(fd_);
  }
  PrivateFile(const PrivateFile&) = delete;
  PrivateFile& operator=(const PrivateFile&) = delete;

  bool good() const { return good_; }
  std::string path() const { return "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(fd_); }

 private:
  int fd_;
  bool good_;
};

}  // namespace

Status start_target(const Target& target, Duration limit, const KeepWaiting& keep_waiting) {
  std::vector<std::string> units;
  units.reserve(target.units.size());
  for (const auto& unit : target.units)
    units.push_back(std::to_string(unit.number) + "=" + unit.serial + "=" + unit.device);
  std::vector<std::string> words = {join(target.portals, " "), join(units, " "), join(target.initiators, " "),
                                    ""};
  if (target.credentials_file.empty()) return run("start", target.name, words, limit, keep_waiting);
  HOLDFAST_TRY(const std::string login, read_login(target.credentials_file));
  const PrivateFile file(login);
  if (!file.good())
    return fail(ErrorCode::full, fmt::format("Cannot allocate memory for the login of {}", target.name),
                errno);
  words.back() = file.path();
  return run("start", target.name, words, limit, keep_waiting);
}

Status end_target(const std::string& name, Duration limit, const KeepWaiting& keep_waiting) {
  if (access(root, F_OK) != 0) return {};
  return run("end", name, {}, limit, keep_waiting);
}

Status check_target(const Target& target) {
  const std::string group = std::string(root) + "/iscsi/" + target.name + "/tpgt_1";
  int enabled = 0;
  std::ifstream(group + "/enable") >> enabled;
  if (enabled != 1)
    return fail(ErrorCode::not_found,
                fmt::format("Target {} was removed or disabled outside the cluster.", target.name));
  for (const auto& portal : target.portals)
    if (access((group + "/np/" + portal).c_str(), F_OK) != 0)
      return fail(ErrorCode::not_found,
                  fmt::format("Target {} has lost its portal {} through a change outside the cluster.",
                              target.name, portal));
  for (const auto& unit : target.units)
    if (access((group + "/lun/lun_" + std::to_string(unit.number)).c_str(), F_OK) != 0)
      return fail(ErrorCode::not_found,
                  fmt::format("Target {} has lost its unit {} through a change outside the cluster.",
                              target.name, unit.number));
  return {};
}

}  // namespace holdfast::lio
