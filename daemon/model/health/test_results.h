// The results of the tests that an administrator runs. The command stores them, and the status reads them.
#pragma once

namespace holdfast::core::test_result {

inline constexpr const char* fencing_key = "checks/fencing";
// The name of the value there, and in the key of each alert recipient. It is absent before the first test.
inline constexpr const char* name = "Result";
// The ids of the nodes that took part in the fencing test, separated by commas. Ids are never reused.
inline constexpr const char* nodes = "Nodes";
inline constexpr const char* passed = "passed";
inline constexpr const char* failed = "failed";

}  // namespace holdfast::core::test_result
