// How far a node has come in the replacement of the certificate authority (`AuthorityStep`,
// docs/internals/protocols/transport.md). No node takes a step before all have taken the one before it.
#pragma once

#include <cstdint>

namespace holdfast::core {

enum class AuthorityStep : uint8_t { none, believes_both, has_certificate, believes_new };

}  // namespace holdfast::core
