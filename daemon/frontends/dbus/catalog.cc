#include "frontends/dbus/catalog.h"

#include <nlohmann/json.hpp>
#include <set>

#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/secrets.h"
#include "model/schema/relation_rules.h"
#include "ops/input/document.h"
#include "ops/input/template.h"

namespace holdfast::dbus {
namespace {

using client::Json;

Json property_json(const core::Property& property) {
  return {{"scope", core::to_string(property.scope)},
          {"type", property.type},
          {"name", property.name},
          {"kind", core::to_string(property.kind)},
          {"help", property.help},
          {"default", core::display(core::default_value(property))},
          {"min", property.min},
          {"max", property.max},
          {"unit", property.unit},
          {"values", property.labels},
          {"required", property.required},
          {"secret", property.secret},
          {"level", property.since}};
}

// Returns the Device values of the disk resources, such as "{Device}". An invalid template has none, and
// reports its error when it is used.
std::set<std::string> disk_placeholders(const ops::Template& source) {
  std::set<std::string> found;
  const auto document = ops::parse_document(source.text, source.file);
  const auto* resources = document ? document->find("resources") : nullptr;
  if (resources == nullptr) return found;
  for (const auto& resource : resources->children) {
    const auto* type = resource.find(core::resource::Type.name);
    const auto* device = resource.find(core::physical_disk::Device.name);
    if (type != nullptr && device != nullptr && type->text == core::physical_disk::type_name)
      found.insert(device->text);
  }
  return found;
}

}  // namespace

Json property_schema() {
  Json types = Json::array();
  for (const std::string_view type : core::builtin_types())
    types.push_back({{"name", type}, {"parallel", !core::needs_one_owner(std::string(type))}});
  Json properties = Json::array();
  for (const auto& property : core::all_properties())
    if (property.access == core::PropertyAccess::open) properties.push_back(property_json(property));
  return {{"types", types}, {"properties", properties}};
}

Json template_forms() {
  Json forms = Json::array();
  for (const auto& source : ops::all_templates()) {
    const auto disks = disk_placeholders(source);
    Json parameters = Json::array();
    for (const auto& parameter : source.parameters)
      parameters.push_back({{"name", parameter.name},
                            {"help", parameter.help},
                            {"default", parameter.standard ? Json(*parameter.standard) : Json()},
                            {"disk", disks.contains("{" + parameter.name + "}")},
                            {"secret", core::names_a_secret(parameter.name)}});
    forms.push_back({{"name", source.name}, {"about", source.about}, {"parameters", parameters}});
  }
  return forms;
}

}  // namespace holdfast::dbus
