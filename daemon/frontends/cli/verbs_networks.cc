#include "frontends/cli/cluster/network.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {

void add_network_verbs(CLI::App* root, Registry& registry) {
  CLI::App* network =
      registry.noun(root, "network", "Add, renumber and remove the networks between the nodes");
  const auto options = std::make_shared<NetworkOptions>();
  const auto change = [&](const char* name, const char* help, const char* examples, auto action) {
    CLI::App* verb = registry.verb(network, name, help, examples, options, action);
    verb->add_option("NAME", options->name, "Name of the network")->required();
    return verb;
  };
  const char* force = "Make the change although a node is down, or although the nodes may lose contact";
  registry.verb(network, "list", "List the networks, their states and the addresses of the nodes",
                "  holdfast network list", options, network_list);
  change("add", "Add a network for heartbeats and updates",
         "  holdfast network add backup n1=198.51.100.11 n2=198.51.100.12", network_add)
      ->add_option("ADDRESS", options->addresses, "NODE=ADDRESS for each node")
      ->required();
  CLI::App* set = change("set", "Change the addresses of nodes on a network",
                         "  holdfast network set lan n1=203.0.113.11 n2=203.0.113.12", network_set);
  set->add_option("ADDRESS", options->addresses, "NODE=ADDRESS for each node whose address changes")
      ->required();
  set->add_flag("--force", options->force, force);
  change("remove", "Stop using a network for heartbeats and updates", "  holdfast network remove backup",
         network_remove)
      ->add_flag("--force", options->force, force);
}

}  // namespace holdfast::cli
