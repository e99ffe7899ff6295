#include "resources/luks/key.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/io/file_io.h"
#include "base/io/local_socket.h"
#include "base/io/read_file.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "iscsi/block/disk.h"
#include "sdk/preflight.h"

namespace holdfast::luks {
namespace {

constexpr Duration read_timeout = Duration::seconds(5), test_timeout = Duration::seconds(8);

std::unexpected<Error> wrong_key(const std::string& key_file) {
  return fail(ErrorCode::permission, fmt::format("the key in {} does not unlock the volume", key_file), 0,
              sdk::how_to_copy(key_file));
}

// The reservation allows reads. Direct I/O keeps the owner's data out of this node's page cache.
Status copy_header(const std::string& location, const std::string& to) {
  const size_t at = location.find('@');
  HOLDFAST_TRY(const auto disk, disk::find_paths(location.substr(at + 1)));
  HOLDFAST_TRY(const auto copied,
               run_program({"dd", "if=" + disk.node(), "of=" + to, "iflag=direct,skip_bytes",
                            "skip=" + location.substr(0, at), "bs=1M", "count=16"},
                           read_timeout));
  return copied.exit_code == 0 ? Status() : fail(ErrorCode::io, "Cannot read disk " + disk.identity);
}

}  // namespace

Result<std::string> check_key_file(const std::string& path) {
  struct stat file {};
  if (stat(path.c_str(), &file) != 0)
    return fail(ErrorCode::not_found, fmt::format("Cannot read the key file {}", path), errno,
                sdk::how_to_copy(path));
  if (!S_ISREG(file.st_mode) || file.st_size == 0)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use the key file {}: it is empty or not a regular file", path));
  if (file.st_uid != 0 || (file.st_mode & (S_IRWXG | S_IRWXO)) != 0)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use the key file {}: users other than root have access to it", path), 0,
                fmt::format("Run: chown root {0}; chmod 600 {0}", shell_word(path)));
  return fmt::format("{} {} {}.{}", path, file.st_ino, file.st_ctim.tv_sec, file.st_ctim.tv_nsec);
}

Status open_with_key(const std::string& key_file, const std::string& device,
                     const std::string& name_or_option, Duration timeout, const KeepWaiting& keep_waiting) {
  constexpr int no_permission = 2;
  // cryptsetup would wait for udev, whose queue can be long during a failover.
  HOLDFAST_TRY(const auto opened, run_program({"env", "DM_DISABLE_UDEV=1", "cryptsetup", "open", "--type",
                                               "luks", "--key-file", key_file, device, name_or_option},
                                              timeout, keep_waiting));
  if (opened.exit_code == 0) return {};
  if (opened.exit_code == no_permission) return wrong_key(key_file);
  return fail(ErrorCode::io, fmt::format("cryptsetup exited with status {}: {}", opened.exit_code,
                                         in_one_line(trim(opened.output).substr(0, 400))));
}

Status test_key_on_standby(const std::string& key_file, const std::string& headers,
                           const std::string& volume) {
  HOLDFAST_TRY(const std::string key_version, check_key_file(key_file));
  const Descriptor memory(memfd_create("luks-header", MFD_CLOEXEC));
  if (memory.get() < 0) return fail(ErrorCode::io, "Cannot allocate memory for the LUKS header", errno);
  const std::string copy = fmt::format("/proc/{}/fd/{}", getpid(), memory.get());
  Status copied = fail(ErrorCode::unsupported, "the volume is not stored linearly on its disks");
  for (const auto& location : split(headers, '|'))
    if ((copied = copy_header(location, copy))) break;
  RETURN_IF_ERROR(copied);

  // The key derivation can take seconds and a GiB of memory, so its result is kept until an input changes.
  HOLDFAST_TRY(const std::string header, read_file(copy));
  const std::string inputs = fmt::format("{} {:08x} ", key_version, crc32c(header.data(), header.size()));
  const std::string cache = "/run/holdfast/luks-test-" + volume, cached = read_file(cache).value_or("");
  if (cached == inputs + "right") return {};
  if (cached == inputs + "wrong") return wrong_key(key_file);
  Status tested = open_with_key(key_file, copy, "--test-passphrase", test_timeout);
  if (tested || tested.error().code == ErrorCode::permission)
    (void)replace_file(cache, inputs + (tested ? "right" : "wrong"),
                       0600);  // The next call repeats the test.
  return tested;
}

}  // namespace holdfast::luks
