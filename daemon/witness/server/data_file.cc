#include "witness/server/data_file.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include "base/bytes.h"
#include "base/io/file_io.h"

namespace holdfast::witness {
namespace {

constexpr off_t file_bytes = data_bytes + block_bytes;

std::unexpected<Error> conflict() {
  return fail(ErrorCode::conflict, "reservation conflict");
}

Status check_range(uint64_t offset, uint64_t size) {
  if (offset % block_bytes == 0 && size % block_bytes == 0 && size <= transfer_bytes_max &&
      offset <= data_bytes - size)
    return {};
  return fail(ErrorCode::invalid_argument,
              fmt::format("the range of {} bytes at offset {} is invalid", size, offset));
}

// With copy-on-write, each sync also rewrites metadata, and needs free space. The flag has an effect only on
// an empty file. Most file systems refuse it, and the witness also works without it.
void try_to_disable_copy_on_write(int file) {
  int flags = 0;
  if (ioctl(file, FS_IOC_GETFLAGS, &flags) != 0) return;
  // Btrfs refuses the flag while the file has a compression flag, which it can inherit from its directory.
  flags &= ~(FS_COMPR_FL | FS_NOCOMP_FL);
  if (ioctl(file, FS_IOC_SETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  ioctl(file, FS_IOC_SETFLAGS, &flags);
}

// All space is allocated now, so that a disk that fills up later fails no write.
Status create_blank(const std::string& path) {
  const std::string temporary = path + ".new";
  const Descriptor file(::open(temporary.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (file.get() < 0) return file_error("create", temporary);
  try_to_disable_copy_on_write(file.get());
  if (const int error = posix_fallocate(file.get(), 0, file_bytes); error != 0) {
    RETURN_IF_ERROR(remove_file(temporary));
    return fail(error == ENOSPC ? ErrorCode::full : ErrorCode::io,
                fmt::format("Cannot allocate {} MiB for {}", data_bytes >> 20, path), error,
                "Check the free space on the machine of the witness with: df -h");
  }
  if (fsync(file.get()) != 0 || rename(temporary.c_str(), path.c_str()) != 0)
    return file_error("create", path);
  return {};
}

}  // namespace

void DataFile::close() {
  file_ = Descriptor();
  keys_.clear();
  holder_key_ = holder_session_ = 0;
}

Status DataFile::close_after(Error error) {
  // After a failed sync, the page cache can have data that the disk lacks.
  posix_fadvise(file_.get(), 0, 0, POSIX_FADV_DONTNEED);
  close();
  error.code = ErrorCode::connection_lost;
  return fail(std::move(error));
}

// Asking for timestamps would make the next write update the inode.
bool DataFile::is_intact() const {
  struct statx s {};
  return statx(file_.get(), "", AT_EMPTY_PATH, STATX_NLINK | STATX_SIZE, &s) == 0 && s.stx_nlink > 0 &&
         s.stx_size >= file_bytes;
}

Status DataFile::open() {
  struct stat s {};
  if (stat(path_.c_str(), &s) != 0 && errno != ENOENT) return file_error("open", path_);
  // A truncated file has lost acknowledged data, so its superblock must not vote.
  if (s.st_size < file_bytes) RETURN_IF_ERROR(create_blank(path_));
  RETURN_IF_ERROR(sync_parent(path_));
  file_ = Descriptor(::open(path_.c_str(), O_RDWR | O_CLOEXEC));
  if (file_.get() < 0) return file_error("open", path_);
  // The previous process may have been killed between a write and its sync.
  RETURN_IF_ERROR(sync());
  std::string key(8, '\0');
  RETURN_IF_ERROR(read(data_bytes, &key));
  holder_key_ = get_le(as_u8(key), 8);
  return {};
}

Status DataFile::read(uint64_t offset, std::string* bytes) {
  errno = EIO;  // for a short read
  if (pread(file_.get(), bytes->data(), bytes->size(), static_cast<off_t>(offset)) == std::ssize(*bytes))
    return {};
  return close_after(file_error("read", path_).error());
}

Status DataFile::write(uint64_t offset, const std::string& bytes) {
  errno = ENOSPC;  // for a short write
  if (pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)) == std::ssize(bytes))
    return {};
  return close_after(file_error("write", path_).error());
}

Status DataFile::sync() {
  return fdatasync(file_.get()) == 0 ? Status() : close_after(file_error("sync", path_).error());
}

// A power cut can bring back the previous key, if the new holder has completed no write. It also ends all
// sessions, so the next writer must preempt that key and read the superblock.
Status DataFile::set_holder(uint64_t session, uint64_t key) {
  if (key != holder_key_) {
    std::string bytes(8, '\0');
    put_le(as_u8(bytes), key, 8);
    RETURN_IF_ERROR(write(data_bytes, bytes));
    if (key == 0) RETURN_IF_ERROR(sync());  // no write follows
  }
  holder_key_ = key;
  holder_session_ = key == 0 ? 0 : session;
  return {};
}

Status DataFile::execute(uint64_t session, const Request& request, Reply* reply) {
  if (!is_intact()) close();
  if (request.kind() == Request::OPEN) {
    if (file_.get() < 0) RETURN_IF_ERROR(open());
    keys_.try_emplace(session, 0);
    ++open_count_;
  }
  if (!keys_.contains(session))
    return fail(ErrorCode::connection_lost, fmt::format("{} was removed or has failed", path_));
  RETURN_IF_ERROR(run(session, request, reply));
  reply->set_holder(holder_key_);
  reply->set_open_count(open_count_);
  return {};
}

Status DataFile::run(uint64_t session, const Request& request, Reply* reply) {
  switch (request.kind()) {
    case Request::OPEN:
      reply->set_size_bytes(data_bytes);
      reply->set_has_sparse_reads(true);
      return {};
    case Request::REGISTER:
      if (request.key() != keys_[session]) return conflict();
      [[fallthrough]];
    case Request::REGISTER_IGNORE:
      keys_[session] = request.other_key();
      return session == holder_session_ ? set_holder(session, request.other_key()) : Status();
    case Request::RESERVE:
    case Request::RELEASE:
    case Request::CLEAR:
    case Request::PREEMPT:
      return change_reservation(session, request);
    case Request::READ_KEYS:
      if (holder_key_ != 0) reply->add_keys(holder_key_);
      for (const auto& [other, key] : keys_)
        if (key != 0 && other != holder_session_) reply->add_keys(key);
      return {};
    case Request::READ:
    case Request::READ_SPARSE:
      RETURN_IF_ERROR(check_range(request.offset_bytes(), request.size_bytes()));
      reply->mutable_data()->resize(request.size_bytes());
      RETURN_IF_ERROR(read(request.offset_bytes(), reply->mutable_data()));
      if (request.kind() == Request::READ_SPARSE) omit_zeros(reply);
      return {};
    case Request::WRITE:
      RETURN_IF_ERROR(check_range(request.offset_bytes(), request.data().size()));
      if (session != holder_session_) return conflict();
      RETURN_IF_ERROR(write(request.offset_bytes(), request.data()));
      return sync();
    default:
      return fail(ErrorCode::unsupported,
                  fmt::format("request {} is not supported", static_cast<int>(request.kind())));
  }
}

Status DataFile::change_reservation(uint64_t session, const Request& request) {
  const uint64_t own = request.key(), victim = request.other_key();
  if (own == 0 || own != keys_[session]) return conflict();
  if (request.kind() == Request::RESERVE)
    return holder_key_ == 0 || session == holder_session_ ? set_holder(session, own) : conflict();
  if (request.kind() == Request::RELEASE)
    return session == holder_session_ ? set_holder(session, 0) : Status();
  if (request.kind() == Request::CLEAR) {
    for (auto& [other, key] : keys_) key = 0;
    return set_holder(session, 0);
  }
  if (victim == 0) return conflict();
  bool is_registered = false;
  for (auto& [other, key] : keys_) {
    if (key != victim) continue;
    is_registered = true;
    if (other != session) key = 0;
  }
  if (victim == holder_key_) return set_holder(session, own);
  return is_registered ? Status() : conflict();
}

}  // namespace holdfast::witness
