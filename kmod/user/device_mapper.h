// Device mapper without its library: what is called here runs in helpers (base/process/process.h), where only
// system calls are allowed.
#pragma once

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

#include "base/process/process.h"

namespace holdfast::gates {

// A new map is nobody's business but ours: udev neither looks into it nor makes links to what is on it.
// libdevmapper.h: DM_UDEV_DISABLE_SUBSYSTEM_RULES, _DISK_RULES and _OTHER_RULES, above the 16 bits of a
// cookie.
constexpr uint32_t udev_flags = (0x2 | 0x4 | 0x8) << 16;

// One command of linux/dm-ioctl.h.
class Command {
 public:
  explicit Command(const char* name) {
    memset(&buffer_, 0, sizeof buffer_);
    dm_ioctl& head = buffer_.head;
    head.version[0] = DM_VERSION_MAJOR;
    head.data_size = sizeof buffer_;
    head.data_start = offsetof(Buffer, data);
    strncpy(head.name, name, sizeof head.name - 1);
  }
  void udev() { buffer_.head.event_nr = udev_flags; }
  void when_unused() { buffer_.head.flags |= DM_DEFERRED_REMOVE; }
  void at_once() { buffer_.head.flags |= DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG; }
  void table(const char* type, uint64_t sectors, const char* parameters) {
    buffer_.head.target_count = 1;
    dm_target_spec spec{};
    spec.length = sectors;
    strncpy(spec.target_type, type, sizeof spec.target_type - 1);
    memcpy(buffer_.data, &spec, sizeof spec);
    strncpy(buffer_.data + sizeof spec, parameters, sizeof buffer_.data - sizeof spec - 1);
  }
  void message(const char* text) {  // a dm_target_msg: the sector is 0
    strncpy(buffer_.data + sizeof(uint64_t), text, sizeof buffer_.data - sizeof(uint64_t) - 1);
  }
  int send(int control, unsigned long request) { return ioctl(control, request, &buffer_) == 0 ? 0 : errno; }
  void want_table() { buffer_.head.flags |= DM_STATUS_TABLE_FLAG; }
  // After DM_TABLE_STATUS: the first target, and its parameters.
  const dm_target_spec* target() const { return reinterpret_cast<const dm_target_spec*>(buffer_.data); }
  const char* parameters() const { return buffer_.data + sizeof(dm_target_spec); }
  uint64_t device() const { return buffer_.head.dev; }

 private:
  struct Buffer {
    dm_ioctl head;
    char data[4096];
  } buffer_;
};

inline int open_control() {
  return open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
}

// Create, load, resume; on failure nothing is left. `device` is shared with the parent.
inline int make_map(const char* name, const char* type, uint64_t sectors, const char* parameters,
                    uint64_t* device) {
  const int control = open_control();
  if (control < 0) return errno;
  Command create(name);
  if (int error = create.send(control, DM_DEV_CREATE); error != 0) return error == EBUSY ? EEXIST : error;
  *device = create.device();
  Command load(name), resume(name), remove(name);
  load.table(type, sectors, parameters);
  resume.udev();
  int error = load.send(control, DM_TABLE_LOAD);
  if (error == 0) error = resume.send(control, DM_DEV_SUSPEND);
  if (error != 0) remove.send(control, DM_DEV_REMOVE);
  return error;
}

// Another table for a map that may be in use: what is under way goes on.
inline int reload_map(int control, const char* name, const char* type, uint64_t sectors,
                      const char* parameters) {
  Command load(name), resume(name);
  load.table(type, sectors, parameters);
  resume.udev();
  resume.at_once();  // a file system that was frozen first could wait for a gate that is held
  const int error = load.send(control, DM_TABLE_LOAD);
  return error != 0 ? error : resume.send(control, DM_DEV_SUSPEND);
}

// In sectors of 512 bytes; 0: errno says why.
uint64_t sectors_of(const char* disk);
// What the error number of such a child means.
Status outcome(const Result<int>& error, const std::string& what);

// `work` gets the control device; it runs in a helper.
template <typename Work>
Status ask_device_mapper(const std::string& what, Duration limit, const Work& work) {
  return outcome(run_in_helper(
                     [&] {
                       const int control = open_control();
                       return control < 0 ? errno : work(control);
                     },
                     limit, what),
                 what);
}

}  // namespace holdfast::gates
