#include "lun_worker.h"

#include <chrono>
#include <future>

#include "iscsi/transports/helper_process.h"

namespace holdfast::disk {

LunWorker::LunWorker(const std::vector<scsi::Attachment>& attachments) {
  // Commands to a disk of the kernel may hang where nothing can kill them: those go through a helper process.
  for (const auto& attachment : attachments)
    luns_->push_back(attachment.kind == scsi::Attachment::Kind::block_device
                         ? scsi::make_helper_lun(attachment)
                         : scsi::make_lun(attachment));
}

LunWorker::~LunWorker() {
  lane_.post([luns = luns_] { luns->clear(); });
}

Status LunWorker::run(std::function<Status(Luns&)> work, Duration limit) {
  const auto done = std::make_shared<std::promise<Status>>();
  auto answer = done->get_future();
  lane_.post([done, work = std::move(work), luns = luns_] { done->set_value(work(*luns)); });
  if (answer.wait_for(std::chrono::nanoseconds(limit.ns)) == std::future_status::ready) return answer.get();
  stuck_ = true;
  return fail(ErrorCode::timeout, fmt::format("the disk did not answer within {} ms", limit.ms()), 0,
              "Check the paths with: multipath -ll");
}

}  // namespace holdfast::disk
