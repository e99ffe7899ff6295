#include "resources/common/process/outside.h"

namespace holdfast::program {
namespace {

constexpr Duration external_settle_max = Duration::seconds(30);

}  // namespace

std::shared_ptr<units::Outside> look_outside(const sdk::Host& host, const ProcessTree& tree) {
  return std::make_shared<units::Outside>(units::Outside::Owner{
      tree.control_group.path(), [mark = tree.mark] { return mark; },
      [host](const std::string& kind, const std::string& key, const std::string& detail) {
        (void)host.record(kind.c_str(), key, detail);
      },
      [host](const std::string& kind, const std::string& key) { host.forget(kind.c_str(), key); }});
}

void settle_outside(const sdk::Host& host, units::Outside& outside, OutsideWarning& warning) {
  outside.settle(external_settle_max,
                 host.pending("Waiting for its containers and virtual machines to start."));
  warning.start_over();
  warning.tell(host, outside);
}

}  // namespace holdfast::program
