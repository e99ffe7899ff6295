#include "service/host/crash_pause.h"

#include <unistd.h>

#include <fstream>
#include <vector>

namespace holdfast {
namespace {

constexpr size_t starts_max = 10;
constexpr Duration within = Duration::seconds(600), pause = Duration::seconds(60);

}  // namespace

Duration pause_after_crashes(const std::string& file, Instant now) {
  std::vector<int64_t> starts;
  std::ifstream before(file);
  for (int64_t at = 0; before >> at;)
    if (at <= now.ns && now - Instant{at} < within) starts.push_back(at);
  starts.push_back(now.ns);
  if (starts.size() > starts_max) starts.erase(starts.begin(), starts.end() - starts_max);
  std::ofstream after(file, std::ios::trunc);
  for (const int64_t at : starts) after << at << "\n";
  return starts.size() < starts_max ? Duration{} : pause;
}

void forget_crashes(const std::string& file) {
  unlink(file.c_str());
}

}  // namespace holdfast
