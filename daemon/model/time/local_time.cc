#include "model/time/local_time.h"

#include <algorithm>
#include <chrono>

namespace holdfast::core {
namespace {

constexpr int64_t day_s = 86'400;

int64_t days_of(std::chrono::year_month_day date) {
  return std::chrono::sys_days(date).time_since_epoch().count();
}

}  // namespace

class TimeZone::Reader {
 public:
  explicit Reader(std::string_view text) : all_(text), rest_(text) {}

  bool done() const { return rest_.empty(); }
  bool at(char c) const { return !rest_.empty() && rest_.front() == c; }
  bool take(char c) {
    if (!at(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  // "CET" or "<+0330>".
  Status name() {
    const bool quoted = take('<');
    size_t n = 0;
    const auto belongs = [&](char c) {
      const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
      return letter || (quoted && (c == '+' || c == '-' || (c >= '0' && c <= '9')));
    };
    while (n < rest_.size() && belongs(rest_[n])) ++n;
    rest_.remove_prefix(n);
    if (n < 3 || (quoted && !take('>'))) return wrong("a name of three letters or more is missing");
    return {};
  }
  Result<int64_t> number(int64_t least, int64_t most) {
    size_t n = 0;
    int64_t value = 0;
    for (; n < rest_.size() && n < 4 && rest_[n] >= '0' && rest_[n] <= '9'; ++n)
      value = value * 10 + (rest_[n] - '0');
    if (n == 0 || value < least || value > most)
      return wrong(fmt::format("a number from {} to {} is missing", least, most));
    rest_.remove_prefix(n);
    return value;
  }
  // [+-]hh[:mm[:ss]] in seconds.
  Result<int64_t> time(int64_t hours_max) {
    const bool negative = take('-');
    if (!negative) take('+');
    HOLDFAST_TRY(int64_t seconds, number(0, hours_max));
    seconds *= 3600;
    for (int64_t unit : {60, 1}) {
      if (!take(':')) break;
      HOLDFAST_TRY(const int64_t part, number(0, 59));
      seconds += part * unit;
    }
    return negative ? -seconds : seconds;
  }
  Result<Change> change() {
    Change out;
    if (!take(',')) return wrong("',' and a day are missing");
    if (take('M')) {
      HOLDFAST_TRY(const int64_t month, number(1, 12));
      if (!take('.')) return wrong("'.' is missing");
      HOLDFAST_TRY(const int64_t week, number(1, 5));
      if (!take('.')) return wrong("'.' is missing");
      HOLDFAST_TRY(const int64_t day, number(0, 6));
      out.month = static_cast<unsigned>(month), out.week = static_cast<unsigned>(week);
      out.day = static_cast<unsigned>(day);
    } else {
      out.skips_leap_day = take('J');
      HOLDFAST_TRY(const int64_t day, number(out.skips_leap_day ? 1 : 0, 365));
      out.day = static_cast<unsigned>(day);
    }
    if (take('/')) {
      HOLDFAST_TRY(out.seconds, time(167));
    }
    return out;
  }
  std::unexpected<Error> wrong(const std::string& what) const {
    return fail(ErrorCode::invalid_argument,
                fmt::format("Invalid time zone '{}': at character {}, {}", std::string(all_),
                            all_.size() - rest_.size() + 1, what),
                0, "Use a POSIX rule such as CET-1CEST,M3.5.0,M10.5.0/3, or UTC0");
  }

 private:
  std::string_view all_, rest_;
};

Result<TimeZone> TimeZone::parse(std::string_view rule) {
  TimeZone zone;
  if (rule.empty()) return zone;
  Reader reader(rule);
  RETURN_IF_ERROR(reader.name());
  HOLDFAST_TRY(const int64_t west, reader.time(24));
  zone.standard_ = zone.summer_ = -west;
  if (reader.done()) return zone;
  RETURN_IF_ERROR(reader.name());
  zone.summer_ = zone.standard_ + 3600;
  zone.changes_ = true;
  if (!reader.done() && !reader.at(',')) {
    HOLDFAST_TRY(const int64_t summer_west, reader.time(24));
    zone.summer_ = -summer_west;
  }
  HOLDFAST_TRY(zone.begins_, reader.change());
  HOLDFAST_TRY(zone.ends_, reader.change());
  if (!reader.done()) return reader.wrong("unexpected text follows");
  return zone;
}

int64_t TimeZone::when(const Change& change, int64_t year) {
  using namespace std::chrono;
  const std::chrono::year y{static_cast<int>(year)};
  int64_t day = 0;
  if (change.month == 0) {
    day = days_of(y / January / 1) + change.day;
    // "Jn" counts from 1 and never counts the leap day.
    if (change.skips_leap_day) day += y.is_leap() && change.day >= 60 ? 0 : -1;
  } else if (change.week == 5) {
    day = days_of(year_month_day(y / month{change.month} / weekday{change.day}[last]));
  } else {
    day = days_of(year_month_day(sys_days(y / month{change.month} / weekday{change.day}[change.week])));
  }
  return day * day_s + change.seconds;
}

LocalTime TimeZone::at(uint64_t wall_ms) const {
  using namespace std::chrono;
  const auto utc = static_cast<int64_t>(std::min<uint64_t>(wall_ms / 1000, uint64_t{1} << 37));
  int64_t offset = standard_;
  if (changes_) {
    const year_month_day today{floor<days>(sys_seconds(seconds(utc + standard_)))};
    const auto year = static_cast<int64_t>(static_cast<int>(today.year()));
    const int64_t begins = when(begins_, year) - standard_, ends = when(ends_, year) - summer_;
    // South of the equator summer begins in one year and ends in the next.
    const bool summer = begins < ends ? utc >= begins && utc < ends : utc >= begins || utc < ends;
    if (summer) offset = summer_;
  }
  const int64_t local = utc + offset;
  const auto day = floor<days>(sys_seconds(seconds(local)));
  const int64_t second = local - day.time_since_epoch().count() * day_s;
  return {weekday(day).c_encoding(), static_cast<unsigned>(second / 3600),
          static_cast<unsigned>(second / 60 % 60)};
}

std::string day_and_time(std::string_view rule, uint64_t wall_ms) {
  const LocalTime time = TimeZone::parse(rule).value_or(TimeZone()).at(wall_ms);
  const std::string clock = fmt::format("{:02}:{:02}", time.hour, time.minute);
  return std::string(day_names[time.weekday]) + " " + clock;
}

}  // namespace holdfast::core
