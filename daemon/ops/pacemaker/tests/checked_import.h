// Runs an import without a machine or a cluster, and applies the file to a database as `apply` does.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "config/toml.h"
#include "core/commands/tests/test_cluster.h"
#include "model/configuration/configuration.h"
#include "model/properties/fields.h"
#include "ops/pacemaker/import.h"

namespace holdfast::pacemaker::testing {

// Knows each identity, and the devices and layers that a test enters.
struct FakeStorage : StorageFinder {
  std::map<std::string, Layer> layers;
  std::map<std::string, LayerContents> contents;

  Result<Layer> layer_of(const std::string& device, const std::vector<std::string>&) override {
    if (device.starts_with("naa.")) return Layer{Layer::Kind::disk, device};
    if (layers.contains(device)) return layers.at(device);
    return fail(ErrorCode::not_found, "no such device");
  }
  Result<LayerContents> contents_of(const Layer& layer, const std::vector<std::string>&) override {
    if (contents.contains(layer.name)) return contents.at(layer.name);
    return fail(ErrorCode::not_found, "no such layer");
  }
};

inline Status read_settings(const toml::node& table, core::Scope scope, core::Settings* out) {
  const std::string type = (*table.as_table())["Type"].value_or("");
  for (const auto& [name, node] : *table.as_table()) {
    core::PropertyInput input{
        node.is_integer() ? std::to_string(node.as_integer()->get()) : node.value_or(""),
        {},
        node.is_array()};
    if (node.is_array())
      for (const auto& item : *node.as_array())
        if (const std::string text = item.value_or(""); name != "Dependencies" || text != "<FILL IN>")
          input.list.push_back(text);
    HOLDFAST_TRY((*out)[std::string(name.str())], core::read_setting(scope, type, name.str(), input));
  }
  return {};
}

// Returns the database of a cluster of n1, n2 and n3 that has only the objects of the file. A gap in a disk
// gets an identity of its own, and a gap in Dependencies is removed.
inline Result<core::Tree> applied(const std::string& file) {
  namespace cluster = core::testing_cluster;
  HOLDFAST_TRY(const toml::table root, parse_toml(file, "imported.toml"));
  core::Configuration wanted;
  RETURN_IF_ERROR(read_settings(*root.get("cluster"), core::Scope::cluster, &wanted.cluster));
  if (const auto* groups = root["groups"].as_table())
    for (const auto& [name, table] : *groups)
      RETURN_IF_ERROR(read_settings(table, core::Scope::group, &wanted.groups[std::string(name.str())]));
  if (const auto* resources = root["resources"].as_table())
    for (const auto& [name, table] : *resources) {
      core::Settings& settings = wanted.resources[std::string(name.str())];
      RETURN_IF_ERROR(read_settings(table, core::Scope::resource, &settings));
      if (settings["Type"].text() == "physical-disk" && settings["Device"].text() == "<FILL IN>")
        settings["Device"] = core::text_value("naa.f" + std::to_string(wanted.resources.size()));
    }

  core::Tree tree;
  cluster::apply(tree, core::initial_database(
                           {"c0ffee", "demo", 5, "n1", {"lan=2001:db8:f::1"}, 0, std::string(64, '1')}));
  for (const std::string n : {"2", "3"})
    RETURN_IF_ERROR(cluster::run(tree, cluster::Asked(api::Command::NODE_ADD, "n" + n)
                                           .with("Addresses", "lan=2001:db8:f::" + n)
                                           .with("Fingerprint", std::string(64, n[0]))));
  api::Apply changes;
  for (auto& command : core::difference({}, wanted)) *changes.add_commands() = std::move(command);
  if (changes.commands().empty()) return tree;
  HOLDFAST_TRY(const auto plan, core::plan_apply(tree, changes, cluster::context()));
  cluster::apply(tree, plan.transaction);
  return tree;
}

}  // namespace holdfast::pacemaker::testing
