// Finds the disks below a device, a volume group or an array on this machine. Only reads.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ops/pacemaker/import.h"
#include "ops/session/context.h"

namespace holdfast::cli {

class HostStorage : public pacemaker::StorageFinder {
 public:
  // `environment` must outlive this object.
  explicit HostStorage(const ops::Environment& environment) : environment_(environment) {}

  Result<pacemaker::Layer> layer_of(const std::string& device,
                                    const std::vector<std::string>& nodes) override;
  Result<pacemaker::LayerContents> contents_of(const pacemaker::Layer& layer,
                                               const std::vector<std::string>& nodes) override;

 private:
  // On any other machine, /dev/sdb or a volume group of the same name is unrelated storage.
  Status check_is_node(const std::vector<std::string>& nodes);
  // Returns the words of each line of the output.
  Result<std::vector<std::vector<std::string>>> run(const std::vector<std::string>& command) const;
  // Returns the device and all devices below it, each as its path, type and kernel name.
  Result<std::vector<std::vector<std::string>>> stack_of(const std::string& device) const;

  const ops::Environment& environment_;
  std::optional<bool> is_node_;
};

}  // namespace holdfast::cli
