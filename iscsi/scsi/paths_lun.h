// PathsLun: one unit over several paths, of which one is used at a time. A path that fails is reported like a
// session that broke; the next open() takes another one. For the caller that is a new nexus like any other:
// it proves its reservation anew before it writes (docs/internals/protocols/quorum.md).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

struct PathState {
  std::string path;  // as people know it, without a login
  bool in_use = false;
  std::string error;  // the last one; empty: it works as far as anybody knows
  bool operator==(const PathState&) const = default;
};

// What leads to the unit now: disks come, go and change their names.
using FindPaths = std::function<Result<std::vector<Attachment>>()>;

// What is known of the paths, by whoever uses one and whoever looks at the others.
class PathBoard {
 public:
  void set(const std::vector<Attachment>& paths, const FindPaths& find);
  void use(const std::string& path);  // empty: none
  void report(const std::string& path, const std::string& error);
  std::vector<PathState> read() const;
  // The holder that the path in use showed last, and when.
  struct Holder {
    ReservationKey key;
    Instant seen_at;
  };
  void note_holder(ReservationKey key);
  Holder holder() const;
  // Looks for new ones; returns those that nobody uses.
  std::vector<Attachment> look_around();

 private:
  void set_locked(const std::vector<Attachment>& paths);
  mutable std::mutex mutex_;
  std::vector<PathState> states_;
  FindPaths find_;
  Holder holder_;
};

class PathsLun : public Lun {
 public:
  using Make = std::function<std::unique_ptr<Lun>(const Attachment&)>;
  // `find` is asked at each open().
  PathsLun(FindPaths find, Make make, std::shared_ptr<PathBoard> board = std::make_shared<PathBoard>())
      : find_(std::move(find)), make_(std::move(make)), board_(std::move(board)) {}
  ~PathsLun() override { close(); }

  // The path that broke last is tried last.
  Status open(Duration limit) override;
  void close() override;
  bool is_open() const override { return lun_ && lun_->is_open(); }

  Result<Capabilities> capabilities(Duration limit) override;
  Status test_unit_ready(Duration limit) override;
  Status register_key(ReservationKey existing, ReservationKey wanted, Duration limit) override;
  Status register_ignore(ReservationKey wanted, Duration limit) override;
  Status reserve(ReservationKey own, ReservationType type, Duration limit) override;
  Status release(ReservationKey own, ReservationType type, Duration limit) override;
  Status clear(ReservationKey own, Duration limit) override;
  Status preempt(ReservationKey own, ReservationKey victim, ReservationType type, bool abort,
                 Duration limit) override;
  Result<RegisteredKeys> read_keys(Duration limit) override;
  Result<Reservation> read_reservation(Duration limit) override;
  Result<std::vector<FullStatusEntry>> read_full_status(Duration limit) override;
  Status lun_reset(Duration limit) override;
  Status read(uint64_t offset_bytes, void* buffer, size_t size, Duration limit) override;
  Status write(uint64_t offset_bytes, const void* buffer, size_t size, Duration limit) override;
  uint64_t size_bytes() const override { return lun_ ? lun_->size_bytes() : 0; }
  uint64_t unit_attention_count() const override { return lun_ ? lun_->unit_attention_count() : 0; }
  uint64_t reset_attention_count() const override { return lun_ ? lun_->reset_attention_count() : 0; }
  ResetRoute reset_route() const override { return lun_ ? lun_->reset_route() : ResetRoute::unknown; }

 private:
  Status open_one(const Attachment& attachment, Duration limit);
  // Remembers why the path in use broke.
  template <typename T>
  T watched(T result);

  const FindPaths find_;
  const Make make_;
  const std::shared_ptr<PathBoard> board_;
  std::unique_ptr<Lun> lun_;
  std::string path_;                          // of lun_
  std::map<std::string, uint64_t> broke_at_;  // by path, in the order in which they broke
  uint64_t breaks_ = 0;
};

}  // namespace holdfast::scsi
