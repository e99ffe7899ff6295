#include "frontends/cli/cluster/witness_verbs.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {

void add_witness_verbs(CLI::App* root, Registry& registry) {
  CLI::App* noun = registry.noun(root, "witness", "Set up a witness on a machine outside the cluster");
  const auto options = std::make_shared<WitnessOptions>();
  const auto on_witness = [&](const char* name, const char* help, const char* examples, auto action) {
    CLI::App* verb = registry.verb(noun, name, help, examples, options, action);
    verb->add_option("--dir", options->dir,
                     "Use the witness in this directory. Default: /var/lib/holdfast-witness");
    registry.here(verb);
    return verb;
  };
  on_witness("token", "Create a token that lets one cluster use the witness on this machine",
             "  holdfast witness token --address 203.0.113.5", witness_token)
      ->add_option("--address", options->address, "IP address at which the nodes reach this machine")
      ->required();
  CLI::App* join =
      registry.verb(noun, "join", "Give this cluster access to an outside witness, and show its device name",
                    "  holdfast witness join TOKEN\nThe administrator of a witness is trusted like that of a "
                    "storage array.",
                    options, witness_join);
  join->add_option("TOKEN", options->token, "Token from 'holdfast witness token', or - for standard input")
      ->required();
  registry.here(join);
  on_witness("list", "List the clusters of the witness on this machine", "  holdfast witness list",
             witness_list);
  on_witness("remove", "Delete a cluster and its data from the witness on this machine",
             "  holdfast witness remove 6f1c2a34-9b0e-4d57-8a61-3c5f0e2b7d19", witness_remove)
      ->add_option("ID", options->cluster_id, "Cluster id from 'holdfast witness list'")
      ->required();
}

}  // namespace holdfast::cli
