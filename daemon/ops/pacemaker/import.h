// Translates a Pacemaker configuration (CIB) into a file for `holdfast apply`, and reports every difference.
// docs/reference/pacemaker-import.md has the rules.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "ops/pacemaker/report.h"

namespace holdfast::pacemaker {

// One layer of a storage stack.
struct Layer {
  enum class Kind : uint8_t { disk, volume_group, array, luks };

  Kind kind = Kind::disk;
  // The identity of a disk, the name of a volume group or LUKS volume, or the device of an array.
  std::string name;
  uint32_t partition = 0;  // of a disk; 0 for the whole disk
};

// Returns the volume group in the device mapper's name of a logical volume: "my-vg" for "my--vg-data".
std::string volume_group_of_mapping(const std::string& name);

struct LayerContents {
  std::vector<std::string> devices;  // directly below the layer
  std::string array_name;
  bool is_mirror = false;  // an array that the type md-mirror supports
};

// Looks at the storage of this machine. The message of an error appears in the report.
class StorageFinder {
 public:
  virtual ~StorageFinder() = default;

  // Returns the layer that provides a device, which is a path or a tag such as UUID=…. If this machine is
  // not one of `nodes`, resolves only the names that contain the identity of a disk.
  virtual Result<Layer> layer_of(const std::string& device, const std::vector<std::string>& nodes) = 0;
  // Fails if this machine is not one of `nodes`.
  virtual Result<LayerContents> contents_of(const Layer& layer, const std::vector<std::string>& nodes) = 0;
};

struct ImportOptions {
  // With `groups` or `cluster`, the import is limited to these parts. A group is named by any of its ids.
  std::vector<std::string> groups;
  bool cluster = false;
  std::vector<std::string> accepted;                      // ids whose loss the user accepts
  std::vector<std::string> nodes;                         // in addition to those of the CIB
  std::map<std::string, std::vector<std::string>> disks;  // by the id of the resource that uses them
};

struct Import {
  std::string file;  // TOML. This is the only member that contains secrets.
  std::vector<std::string> groups;
  std::vector<ReportItem> items;
  std::vector<std::string> warnings;
  std::vector<std::string> general_differences;  // true of every import
  std::vector<std::string> gaps;                 // the values that the user must fill in
  std::vector<std::string> unaccepted;           // ids. The file must not be used unless this is empty.
};

// Fails with `invalid_argument` for a document that is not a CIB or exceeds a limit, and with `not_found` for
// an unknown id in the options. `file` is for messages.
Result<Import> import_cib(std::string_view xml, const std::string& file, const ImportOptions& options,
                          StorageFinder& finder);

}  // namespace holdfast::pacemaker
