#include "iscsi/probe/target_pings.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "base/strings.h"
#include "base/text/shell_word.h"
#include "iscsi/block/iscsi_session.h"
#include "iscsi/scsi/transport.h"
#include "iscsi/transports/kernel_reset.h"

namespace holdfast::scsi {
namespace {

constexpr Duration login_limit = Duration::seconds(3);

// Returns a second session with the name and the accounts of the kernel's session, because the target keeps
// its ping settings for each initiator name.
std::optional<Attachment> like_kernel_session(const std::string& name) {
  std::error_code ignored;
  const std::string device = std::filesystem::weakly_canonical(name, ignored);
  const auto session = disk::iscsi_session(device);
  if (!session || !is_on_linux_iscsi_target(device)) return std::nullopt;
  Attachment twin;
  twin.kind = Attachment::Kind::iscsi;
  twin.host = session->address;
  twin.port = static_cast<uint16_t>(std::strtoul(session->port.c_str(), nullptr, 10));
  twin.target = session->target;
  twin.initiator_name = session->initiator;
  twin.user = session->user;
  twin.password = session->password;
  twin.target_user = session->target_user;
  twin.target_password = session->target_password;
  return twin;
}

// The other checks report a LUN that does not answer.
bool answers_as_linux_target(const Attachment& path) {
  const auto lun = make_lun(path);
  const auto can = lun->open(login_limit).and_then([&] { return lun->capabilities(login_limit); });
  return can && can->is_linux_target();
}

std::string measure(Attachment path, bool is_identified) {
  // A login with the number of another session would end that session.
  path.isid_qualifier = 0x400000 | static_cast<uint32_t>(syscall(SYS_gettid));
  if (!is_identified && !answers_as_linux_target(path)) return {};
  const auto session = stay_silent(path, login_limit, silent_session_max);
  if (session && session->was_ended) return {};
  const std::string finding =
      session ? fmt::format("The target {} keeps a silent session of {} for more than {} s", path.target,
                            path.initiator_name, silent_session_max.ms() / 1000)
              : fmt::format("Cannot measure the pings of the target {}: {}", path.target,
                            session.error().message);
  const std::string acl = fmt::format("/iscsi/{}/tpg{}/acls/{}", path.target,
                                      session ? session->portal_group : 1, path.initiator_name);
  return fmt::format(
      "{}. With its default pings, a node that fails during a write can delay the takeover by 45 s. Run on "
      "the target: targetcli {} set attribute nopin_timeout=5 nopin_response_timeout=5 && targetcli "
      "saveconfig. Each node's initiator name needs this. If it has no ACL, follow the first-cluster guide",
      finding, shell_word(acl));
}

}  // namespace

std::vector<std::string> TargetPings::warnings(const std::vector<Attachment>& paths) {
  std::vector<std::shared_future<std::string>> results;
  for (const Attachment& path : paths) {
    const bool is_kernel_disk = path.kind == Attachment::Kind::block_device;
    const auto session = is_kernel_disk ? like_kernel_session(path.device) : path;
    if (!session || session->kind != Attachment::Kind::iscsi) continue;
    auto& result =
        measured_[fmt::format("{} {} {}", session->portal(), session->target, session->initiator_name)];
    if (!result.valid()) result = std::async(std::launch::async, measure, *session, is_kernel_disk);
    results.push_back(result);
  }
  std::set<std::string> found;
  for (const auto& result : results)
    if (!result.get().empty()) found.insert(result.get());
  return {found.begin(), found.end()};
}

}  // namespace holdfast::scsi
