#include "lun_worker.h"

#include <algorithm>
#include <chrono>
#include <future>

#include "iscsi/scsi/deadline.h"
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

Status LunWorker::run(std::function<Status(Luns&)> work, Duration limit,
                      const std::function<void()>& meanwhile) {
  const auto done = std::make_shared<std::promise<Status>>();
  auto answer = done->get_future();
  lane_.post([done, work = std::move(work), luns = luns_] { done->set_value(work(*luns)); });
  const Duration step = meanwhile ? Duration::milliseconds(100) : limit;
  const scsi::Deadline deadline(limit);
  do {
    const std::chrono::nanoseconds wait(std::min(step, deadline.left()).ns);
    if (answer.wait_for(wait) == std::future_status::ready) return answer.get();
    if (meanwhile) meanwhile();
  } while (!deadline.passed());
  stuck_ = true;
  return fail(ErrorCode::timeout, fmt::format("the disk did not answer within {} ms", limit.ms()), 0,
              "Check the paths with: multipath -ll");
}

}  // namespace holdfast::disk
