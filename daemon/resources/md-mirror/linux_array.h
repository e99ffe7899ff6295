// A mirror's array in Linux: mdadm, /sys and device mapper.
#pragma once

#include <memory>

#include "resources/md-mirror/array.h"

namespace holdfast::mirror {

std::unique_ptr<Array> make_linux_array();

}  // namespace holdfast::mirror
