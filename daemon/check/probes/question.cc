#include "check/probes/question.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>

#include "base/io/read_file.h"

namespace holdfast::monitor {

bool read_question(const std::string& file, google::protobuf::MessageLite* question) {
  const sched_param normal{};
  sched_setscheduler(0, SCHED_OTHER, &normal);
  setpriority(PRIO_PROCESS, 0, 10);
  const auto bytes = read_file(file);
  if (bytes && question->ParseFromString(*bytes)) return true;
  fprintf(stderr, "holdfast-monitor: Cannot read a request from %s\n", file.c_str());
  return false;
}

void add_answer(const std::string& file, const google::protobuf::MessageLite& part) {
  const std::string bytes = part.SerializeAsString();
  const int fd = open(file.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
  if (fd < 0 || write(fd, bytes.data(), bytes.size()) != static_cast<ssize_t>(bytes.size()))
    perror("holdfast-monitor: Cannot write a check result, ignoring");
  if (fd >= 0) close(fd);
}

}  // namespace holdfast::monitor
