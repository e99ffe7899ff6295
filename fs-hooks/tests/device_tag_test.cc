#include "fs-hooks/mounts/device_tag.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

namespace holdfast::fs {
namespace {

TEST(DeviceTag, FindsWhatFstabNames) {
  char name[] = "/tmp/holdfast-tags-XXXXXX";
  const std::string links = mkdtemp(name);
  const auto link = [&](const std::string& path) {
    std::filesystem::create_directories(std::filesystem::path(links + "/" + path).parent_path());
    std::ofstream(links + "/" + path) << "";
    return links + "/" + path;
  };
  const std::string uuid = link("by-uuid/ABCD-12ef"), label = link("by-label/my\\x20data");
  for (const char* text : {"UUID=ABCD-12ef", "UUID=abcd-12EF", "uuid=\"ABCD-12ef\""})
    EXPECT_EQ(find_tagged_device(text, links).value_or("not found"), uuid) << text;
  for (const char* text : {"LABEL=my data", "LABEL='my data'"})
    EXPECT_EQ(find_tagged_device(text, links).value_or("not found"), label) << text;
  EXPECT_EQ(find_tagged_device("LABEL=MY DATA", links).error().code, ErrorCode::not_found);
  EXPECT_EQ(find_tagged_device("PARTUUID=1", links).error().code, ErrorCode::not_found);
  for (const char* text : {"/dev/vg/a=b", "naa.6001", "nonsense=1"})
    EXPECT_EQ(find_tagged_device(text, links).value_or(""), text);
  std::filesystem::remove_all(links);
}

}  // namespace
}  // namespace holdfast::fs
