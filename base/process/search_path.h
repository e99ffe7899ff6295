// The PATH of the agents, scripts and checks that Holdfast runs with a fixed environment.
#pragma once

namespace holdfast {

inline constexpr const char* search_path =
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

}  // namespace holdfast
