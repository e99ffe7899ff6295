#include "preflight.h"

#include "base/text/shell_word.h"
#include "resources/common/systemd/boot.h"
#include "resources/common/systemd/needs.h"
#include "resources/common/systemd/words.h"
#include "sdk/preflight.h"

namespace holdfast {
namespace {

constexpr Duration patience = Duration::seconds(3);

Status has_its_needs(const sdk::Context& context, const std::string& name) {
  HOLDFAST_TRY(const units::Needs needs, units::read_needs(name, patience));
  HOLDFAST_CHECK(sdk::user_known(needs.user));
  HOLDFAST_CHECK(sdk::group_known(needs.group));
  for (const auto& program : needs.programs) HOLDFAST_CHECK(sdk::installed(context, program));
  for (const auto& path : needs.paths) HOLDFAST_CHECK(sdk::present(context, path));
  for (const auto& required : needs.units) {
    HOLDFAST_TRY(const units::Unit unit, units::read_unit(required, patience));
    if (unit.load != "loaded")
      return fail(ErrorCode::not_found, fmt::format("{} requires {}, which is {}", name, required, unit.load),
                  0, units::usable(unit).error().hint);
  }
  return {};
}

}  // namespace

Result<std::string> unit_preflight(const sdk::Context& context) {
  HOLDFAST_TRY(const std::string text, context.required("Unit"));
  HOLDFAST_TRY(const std::string name, units::service_name(text));
  HOLDFAST_TRY(const units::Unit unit, units::read_unit(name, patience));
  HOLDFAST_CHECK(units::usable(unit));
  HOLDFAST_TRY(const auto boot, units::started_at_boot(unit, patience));
  HOLDFAST_CHECK(units::not_at_boot(unit, boot));
  if (!units::has_ended(unit))
    return fail(ErrorCode::busy, name + " runs already, started by somebody else", 0,
                "systemctl stop " + shell_word(name));
  // Only doubts from here on: what is missing may be made on the way, by a checkpoint or another unit.
  if (const Status has = has_its_needs(context, unit.name); !has) return has.error().text();
  HOLDFAST_TRY(const bool compares, context.boolean("CompareFiles", true));
  const std::string owners = context.of_owner(unit_files);
  if (!compares || owners.empty()) return "";
  const auto here = units::fingerprint(unit.name, patience);
  if (!here) return here.error().text();
  const std::string difference = units::difference(owners, *here);
  return difference.empty()
             ? ""
             : fmt::format("{} (set CompareFiles=0, or make them equal; on each node: systemctl cat {})",
                           difference, shell_word(name));
}

}  // namespace holdfast
