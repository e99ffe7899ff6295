#include "resources/common/process/spawn.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include <filesystem>
#include <set>

#include "base/io/local_socket.h"

namespace holdfast::program {
namespace {

TEST(Spawn, AChildThatWaitsHasNoDescriptorOfItsParent) {
  const Descriptor below(open("/dev/null", O_RDONLY)), output(open("/dev/null", O_WRONLY));
  const Descriptor above(fcntl(below.get(), F_DUPFD, 500));
  std::set<std::string> has;
  const auto pid = spawn({.argv = {"/bin/true"}, .mark = "HOLDFAST_TEST=1"}, output.get(), [&](pid_t child) {
    for (const auto& entry : std::filesystem::directory_iterator("/proc/" + std::to_string(child) + "/fd"))
      has.insert(entry.path().filename());
    return Status();
  });
  ASSERT_TRUE(pid) << pid.error().text();
  EXPECT_EQ(waitpid(*pid, nullptr, 0), *pid);
  EXPECT_EQ(has, (std::set<std::string>{"0", "1", "2"}));
  for (const Descriptor* own : {&below, &output, &above}) EXPECT_GE(fcntl(own->get(), F_GETFD), 0);
}

}  // namespace
}  // namespace holdfast::program
