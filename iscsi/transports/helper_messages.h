// The frames between a Lun and its helper process: little-endian fields one after the other. Both ends are
// the same program, so there is no version; lengths are checked all the same.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

enum class HelperCall : uint8_t {
  open,
  close,
  capabilities,
  test_unit_ready,
  register_key,
  register_ignore,
  reserve,
  release,
  clear,
  preempt,
  read_keys,
  read_reservation,
  read_full_status,
  lun_reset,
  read,
  write,
  measure,
};

class FrameWriter {
 public:
  FrameWriter& number(uint64_t value) {
    uint8_t bytes[8];
    put_le(bytes, value, 8);
    out_.append(reinterpret_cast<char*>(bytes), sizeof bytes);
    return *this;
  }
  FrameWriter& text(std::string_view value) {
    number(value.size());
    out_.append(value);
    return *this;
  }
  std::string take() { return std::move(out_); }

 private:
  std::string out_;
};

class FrameReader {
 public:
  explicit FrameReader(std::string_view frame) : rest_(frame) {}
  uint64_t number() {
    if (rest_.size() < 8) {
      good_ = false;
      return 0;
    }
    uint64_t value = get_le(reinterpret_cast<const uint8_t*>(rest_.data()), 8);
    rest_.remove_prefix(8);
    return value;
  }
  std::string_view text() {
    uint64_t size = number();
    if (size > rest_.size()) {
      good_ = false;
      return {};
    }
    std::string_view out = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return out;
  }
  bool good() const { return good_; }

 private:
  std::string_view rest_;
  bool good_ = true;
};

inline void put(FrameWriter& out, const Error& e) {
  out.number(static_cast<uint64_t>(e.code))
      .number(static_cast<uint64_t>(e.os_errno))
      .text(e.message)
      .text(e.hint);
}
inline Error get_error(FrameReader& in) {
  Error out;
  out.code = error_code_from(in.number());
  out.os_errno = static_cast<int>(in.number());
  out.message = in.text();
  out.hint = in.text();
  return out;
}

inline void put(FrameWriter& out, const Attachment& a) {
  out.number(static_cast<uint64_t>(a.kind)).number(a.port).number(a.lun).number(a.isid_qualifier);
  out.number(a.is_one_of_several ? 1 : 0)
      .number(a.persist_through_power_loss ? 1 : 0)
      .number(a.is_quorum ? 1 : 0);
  for (const std::string* field : {&a.host, &a.target, &a.user, &a.password, &a.target_user,
                                   &a.target_password, &a.device, &a.initiator_name})
    out.text(*field);
}
inline Attachment get_attachment(FrameReader& in) {
  Attachment a;
  a.kind = static_cast<Attachment::Kind>(in.number());
  a.port = static_cast<uint16_t>(in.number());
  a.lun = static_cast<uint16_t>(in.number());
  a.isid_qualifier = static_cast<uint32_t>(in.number());
  a.is_one_of_several = in.number() != 0;
  a.persist_through_power_loss = in.number() != 0;
  a.is_quorum = in.number() != 0;
  for (std::string* field : {&a.host, &a.target, &a.user, &a.password, &a.target_user, &a.target_password,
                             &a.device, &a.initiator_name})
    *field = in.text();
  return a;
}

inline void put(FrameWriter& out, const Capabilities& c) {
  out.number(c.block_size)
      .number(c.block_count)
      .text(c.vendor)
      .text(c.product)
      .text(c.revision)
      .text(c.serial);
  out.number(c.identities.size());
  for (const std::string& identity : c.identities) out.text(identity);
  for (bool flag :
       {c.dpofua, c.write_cache, c.persistent_reservations, c.preempt_and_abort, c.read_full_status,
        c.aptpl_capable, c.aptpl_active, c.all_target_ports, c.compare_and_write, c.specifies_initiators})
    out.number(flag ? 1 : 0);
  out.number(c.types_mask).number(c.write_protected ? 1 : 0).number(c.nvme.has_own_host_id ? 1 : 0);
  out.text(c.nvme.host_id).text(c.nvme.fabric).text(c.nvme.advice);
}
inline Capabilities get_capabilities(FrameReader& in) {
  Capabilities c;
  c.block_size = static_cast<uint32_t>(in.number());
  c.block_count = in.number();
  for (std::string* field : {&c.vendor, &c.product, &c.revision, &c.serial}) *field = in.text();
  for (uint64_t left = in.number(); left > 0 && in.good(); --left) c.identities.emplace_back(in.text());
  for (bool* flag : {&c.dpofua, &c.write_cache, &c.persistent_reservations, &c.preempt_and_abort,
                     &c.read_full_status, &c.aptpl_capable, &c.aptpl_active, &c.all_target_ports,
                     &c.compare_and_write, &c.specifies_initiators})
    *flag = in.number() != 0;
  c.types_mask = static_cast<uint16_t>(in.number());
  for (bool* flag : {&c.write_protected, &c.nvme.has_own_host_id}) *flag = in.number() != 0;
  for (std::string* field : {&c.nvme.host_id, &c.nvme.fabric, &c.nvme.advice}) *field = in.text();
  return c;
}

// Serves the LUN that the first frame names, until the other end closes. In helper_server.cc.
void serve_helper(int fd);

}  // namespace holdfast::scsi
