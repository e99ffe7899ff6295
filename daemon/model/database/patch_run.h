// The names in the record of `holdfast cluster patch` that holdfastd reads. ops/patch/patch_record.h has the rest.
#pragma once

namespace holdfast::core::patch_run {

inline constexpr const char* key = "patch";
inline constexpr const char* id = "Run";            // Empty unless a run is unfinished.
inline constexpr const char* paused_node = "Away";  // The node that is being patched, if any.

}  // namespace holdfast::core::patch_run
