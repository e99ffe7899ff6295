#include "service/api/disk_finder.h"

#include <asio/io_context.hpp>

#include "base/disk_identity.h"
#include "base/time/clock.h"
#include "iscsi/block/named_disks.h"
#include "storage/quorum/open_lun.h"

namespace holdfast {

namespace {

// Of its own: the session of a resource that runs goes on.
constexpr uint32_t finder_session = 901;
constexpr Duration answer_max = Duration::seconds(3), request_max = Duration::seconds(5);

// A LUN that is given as an iscsi:// URL may be a disk that another resource has by its identity. Empty: the
// LUN does not answer.
std::string identity_of_lun(const std::string& url, const std::string& initiator_name) {
  auto lun = make_unit_lun(url, initiator_name, finder_session);
  if (!lun || !(*lun)->open(answer_max)) return {};
  const auto told = (*lun)->capabilities(answer_max);
  return told && !told->identities.empty() ? told->identities.front() : std::string();
}

template <typename Property>
bool is_lun_of_unknown_identity(const Property& p) {
  return is_lun_url(p.value()) && (p.disk().empty() || is_lun_url(p.disk()));
}

}  // namespace

DiskFinder::DiskFinder(asio::io_context& io, std::string initiator_name,
                       std::function<void(core::ApiRequested)> deliver)
    : initiator_name_(std::move(initiator_name)), deliver_(std::move(deliver)), worker_("disk names", io) {}

void DiskFinder::pass(core::ApiRequested request) {
  bool names_one = false;
  if (request.asker.administrator)
    disk::visit_disks(&request.request, [&](auto* property) {
      names_one = names_one || is_lun_of_unknown_identity(*property);
    });
  // What somebody on another node named was found there. Others than administrators change nothing, and could
  // have links of their own looked at.
  if (request.asker.administrator && !request.asker.elsewhere)
    disk::visit_named_disks(&request.request, [&](auto*) { names_one = true; });
  if (!names_one) return deliver_(std::move(request));
  auto asked = std::make_shared<core::ApiRequested>(std::move(request));
  const auto identify = [asked, initiator_name = initiator_name_] {
    if (!asked->asker.elsewhere) disk::find_named_disks(&asked->request);
    // A file may name many of them, and their target may be down.
    const Instant until = uptime_now() + request_max;
    disk::visit_disks(&asked->request, [&](auto* property) {
      if (!is_lun_of_unknown_identity(*property) || uptime_now() > until) return;
      if (auto identity = identity_of_lun(property->value(), initiator_name); !identity.empty())
        property->set_disk(std::move(identity));
    });
    return std::move(*asked);
  };
  worker_.run(identify, deliver_);
}

}  // namespace holdfast
