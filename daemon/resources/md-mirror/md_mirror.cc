// Resource type md-mirror: a RAID 1 array on two reserved disks. See docs/internals/protocols/mirror.md.
#include "resources/md-mirror/linux_array.h"
#include "resources/md-mirror/mirror.h"
#include "sdk/preflight.h"

namespace holdfast::mirror {
namespace {

class MdMirror final : public Mirror {
 public:
  static Result<std::unique_ptr<MdMirror>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context));
    return std::make_unique<MdMirror>(host, make_linux_array());
  }
  using Mirror::Mirror;
  ~MdMirror() override { (void)terminate(); }

  static Status preflight(const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context));
    return sdk::installed(context, "mdadm", "mdadm");
  }
};

}  // namespace
}  // namespace holdfast::mirror

HOLDFAST_PLUGIN(holdfast::mirror::MdMirror, "md-mirror", "Assembles an MD mirror of two disks", 0)
