#include "iscsi/scsi/paths_lun.h"

#include <algorithm>

#include "iscsi/scsi/deadline.h"

namespace holdfast::scsi {
namespace {

// A path that does not answer must leave time for the others.
constexpr Duration share_min = Duration::milliseconds(100);

std::unexpected<Error> closed() {
  return fail(ErrorCode::unreachable, "This node is not connected to the LUN over any path", 0,
              "Check the network paths to the storage");
}

}  // namespace

void PathBoard::set(const std::vector<Attachment>& paths, const FindPaths& find) {
  std::lock_guard lock(mutex_);
  find_ = find;
  set_locked(paths);
}

std::vector<Attachment> PathBoard::look_around() {
  FindPaths find;
  {
    std::lock_guard lock(mutex_);
    find = find_;
  }
  if (!find) return {};
  auto paths = find();
  if (!paths) return {};
  std::lock_guard lock(mutex_);
  set_locked(*paths);
  std::erase_if(*paths, [&](const auto& path) {
    return std::any_of(states_.begin(), states_.end(),
                       [&](const auto& s) { return s.path == path.text() && s.in_use; });
  });
  return std::move(*paths);
}

void PathBoard::set_locked(const std::vector<Attachment>& paths) {
  std::vector<PathState> now;
  for (const auto& attachment : paths) {
    const std::string path = attachment.text();
    auto known = std::find_if(states_.begin(), states_.end(), [&](const auto& s) { return s.path == path; });
    now.push_back(known == states_.end() ? PathState{path, false, ""} : *known);
  }
  states_ = std::move(now);
}

void PathBoard::use(const std::string& path) {
  std::lock_guard lock(mutex_);
  for (auto& state : states_) {
    state.in_use = state.path == path;
    if (state.in_use) state.error.clear();
  }
}

void PathBoard::report(const std::string& path, const std::string& error) {
  std::lock_guard lock(mutex_);
  for (auto& state : states_)
    if (state.path == path) state.error = error;
}

std::vector<PathState> PathBoard::read() const {
  std::lock_guard lock(mutex_);
  return states_;
}

void PathBoard::note_holder(ReservationKey key) {
  const std::lock_guard lock(mutex_);
  holder_ = {key, now()};
}

PathBoard::Holder PathBoard::holder() const {
  const std::lock_guard lock(mutex_);
  return holder_;
}

template <typename T>
T PathsLun::watched(T result) {
  if (!result && lun_ && !lun_->is_open() && !path_.empty()) {
    broke_at_[path_] = ++breaks_;
    board_->report(path_, result.error().message);
    board_->use("");
    path_.clear();
  }
  return result;
}

void PathsLun::close() {
  if (lun_) lun_->close();
  if (!path_.empty()) board_->use("");
  path_.clear();
}

Status PathsLun::open_one(const Attachment& attachment, Duration limit) {
  const std::string path = attachment.text();
  auto lun = make_(attachment);
  Status opened = lun->open(limit);
  if (opened && lun->stands_by())
    opened = fail(ErrorCode::busy, fmt::format("Cannot use LUN {}: this path is in standby", path), 0,
                  "Make the path active on the array, or use another path");
  if (!opened) {
    broke_at_[path] = ++breaks_;
    board_->report(path, opened.error().message);
    return opened;
  }
  lun_ = std::move(lun);
  path_ = path;
  board_->use(path);
  return {};
}

Status PathsLun::open(Duration limit) {
  const Deadline deadline(limit);
  close();
  HOLDFAST_TRY(auto paths, find_());
  if (paths.empty()) return fail(ErrorCode::not_found, "the node has no path to the LUN");
  board_->set(paths, find_);
  std::stable_sort(paths.begin(), paths.end(),
                   [&](const auto& a, const auto& b) { return broke_at_[a.text()] < broke_at_[b.text()]; });
  Error first;
  for (size_t i = 0; i < paths.size() && (i == 0 || !deadline.passed()); ++i) {
    const Duration share{deadline.left().ns / static_cast<int64_t>(paths.size() - i)};
    Status opened = open_one(paths[i], std::max(share, std::min(share_min, deadline.left())));
    if (opened) return {};
    if (i == 0)
      first = opened.error();
    else
      first.message += "; " + opened.error().message;
  }
  return fail(std::move(first));
}

Result<Capabilities> PathsLun::capabilities(Duration limit) {
  return lun_ ? watched(lun_->capabilities(limit)) : closed();
}
Status PathsLun::test_unit_ready(Duration limit) {
  return lun_ ? watched(lun_->test_unit_ready(limit)) : closed();
}
Status PathsLun::register_key(ReservationKey existing, ReservationKey wanted, Duration limit) {
  return lun_ ? watched(lun_->register_key(existing, wanted, limit)) : closed();
}
Status PathsLun::register_ignore(ReservationKey wanted, Duration limit) {
  return lun_ ? watched(lun_->register_ignore(wanted, limit)) : closed();
}
Status PathsLun::reserve(ReservationKey own, ReservationType type, Duration limit) {
  return lun_ ? watched(lun_->reserve(own, type, limit)) : closed();
}
Status PathsLun::release(ReservationKey own, ReservationType type, Duration limit) {
  return lun_ ? watched(lun_->release(own, type, limit)) : closed();
}
Status PathsLun::clear(ReservationKey own, Duration limit) {
  return lun_ ? watched(lun_->clear(own, limit)) : closed();
}
Status PathsLun::preempt(ReservationKey own, ReservationKey victim, ReservationType type, bool abort,
                         Duration limit) {
  return lun_ ? watched(lun_->preempt(own, victim, type, abort, limit)) : closed();
}
Result<RegisteredKeys> PathsLun::read_keys(Duration limit) {
  return lun_ ? watched(lun_->read_keys(limit)) : closed();
}
Result<Reservation> PathsLun::read_reservation(Duration limit) {
  if (!lun_) return closed();
  auto held = watched(lun_->read_reservation(limit));
  if (held) board_->note_holder(held->key);
  return held;
}
Result<std::vector<FullStatusEntry>> PathsLun::read_full_status(Duration limit) {
  return lun_ ? watched(lun_->read_full_status(limit)) : closed();
}
Status PathsLun::lun_reset(Duration limit) {
  return lun_ ? watched(lun_->lun_reset(limit)) : closed();
}
Status PathsLun::read(uint64_t offset_bytes, void* buffer, size_t size, Duration limit) {
  return lun_ ? watched(lun_->read(offset_bytes, buffer, size, limit)) : closed();
}
Status PathsLun::write(uint64_t offset_bytes, const void* buffer, size_t size, Duration limit) {
  return lun_ ? watched(lun_->write(offset_bytes, buffer, size, limit)) : closed();
}

}  // namespace holdfast::scsi
