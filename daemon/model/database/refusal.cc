#include "model/database/refusal.h"

#include "base/version.h"

namespace holdfast::core {

api::Response refusal(uint64_t request, const Error& error) {
  api::Response out;
  out.set_id(request);
  out.set_version(protocol_version_max);
  out.set_error(static_cast<uint32_t>(error.code));
  Error plain = error;
  plain.hint.clear();  // the hint has its own field
  out.set_message(plain.text());
  out.set_hint(error.hint);
  return out;
}

}  // namespace holdfast::core
