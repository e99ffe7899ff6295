// NodeConfig: what one node must know before it can reach its cluster: who it is, its addresses, where the
// quorum is, whom to ask. Everything else is in the cluster database. File: /etc/holdfast/holdfast.toml;
// every option is explained in packaging/holdfast.toml. A file that is not understood completely is refused:
// a misspelt option must not silently become its default.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "build_config.h"

namespace holdfast {

constexpr uint16_t default_port = 7420;
constexpr char default_config_dir[] = "/etc/holdfast";
constexpr char default_config_path[] = "/etc/holdfast/holdfast.toml";

struct NodeConfig {
  std::string cluster_id, cluster_name, node_name;
  NodeId node;

  struct Network {
    std::string name, address;
    uint16_t port = default_port;
  };
  std::vector<Network> networks;  // 1..8

  // Seeds for the first contact; once joined, the database is the truth.
  struct Peer {
    std::string name;
    NodeId node;
    std::vector<std::string> addresses;  // one a network, in the order of `networks`
    uint16_t port = default_port;
  };
  std::vector<Peer> peers;

  struct Quorum {
    std::string kind;    // "lun" or "local"
    std::string device;  // lun: iscsi://… or /dev/…; local: path of a file
    std::string
        initiator_name;  // iSCSI only; differs between nodes, never changes (registrations belong to it)
    std::vector<std::string> witnesses;  // further devices to look at; the superblock says which count
    std::string credentials;             // the login for iSCSI witnesses, unless `device` has a login
  } quorum;

  struct Watchdog {
    std::string device;  // empty: none
    int timeout_s = 60;
  } watchdog;

  bool repeat_logins = true;  // see service/logins/storage_logins.h

  // authority.pem node.pem node.key checkpoint.key; authority.key on two nodes
  std::string tls_dir = "/etc/holdfast/tls";
  std::string state_dir = "/var/lib/holdfast";
  std::string runtime_dir = "/run/holdfast";
  std::vector<std::string> plugin_dirs = {HOLDFAST_PLUGIN_DIR};
  std::string monitor_program = HOLDFAST_HELPER_DIR "/holdfast-monitor";
  std::string log_level = "info";  // trace, debug, info, warning, error

  std::string socket_path() const { return runtime_dir + "/holdfast.sock"; }
  std::string replica_path() const { return state_dir + "/replica.db"; }
  // An empty file, which exists once holdfastd has used the kernel module.
  std::string module_record_path() const { return state_dir + "/uses-kernel-module"; }
  // In memory: a node whose disk is full takes groups all the same.
  std::string monitor_dir() const { return runtime_dir + "/monitor"; }
};

// Errors: not_found, permission (the file), invalid_argument ("FILE:LINE: what is wrong", hint: what to do).
Result<NodeConfig> load_node_config(const std::string& path);
Result<NodeConfig> parse_node_config(std::string_view text, const std::string& name_for_errors);

// parse_node_config(to_toml(c)) gives c again.
std::string to_toml(const NodeConfig& config);
// Written beside and renamed over, mode 0600, fsynced with its directory: after a power cut there is the old
// file or the new one. Refuses what parse_node_config would refuse.
Status save_node_config(const NodeConfig& config, const std::string& path);
Status write_config_file(const std::string& text, const std::string& path);

// The other nodes as the service of this one knew them last, in a file of the state folder: newer than the
// [[peer]] of the configuration, and there while the service is away. known_peers() gives the latter when
// there is no such file, or it cannot be read.
std::string peers_path(const NodeConfig& config);
std::string to_toml(const std::vector<NodeConfig::Peer>& peers);
std::string to_toml(const std::vector<NodeConfig::Network>& networks);
std::vector<NodeConfig::Peer> known_peers(const NodeConfig& config);

// The quorum on another device: with the login and the initiator name of the present one.
NodeConfig::Quorum quorum_on(const NodeConfig& config, const std::string& device);
// The text of a configuration file with another quorum; everything else stays as people wrote it.
std::string with_quorum(const std::string& text, const NodeConfig::Quorum& quorum);
// As save_node_config(), for that alone.
Status save_quorum(const NodeConfig::Quorum& quorum, const std::string& path);

// Writes the networks and peers of `config` into the file. Other sections and all comment lines stay.
Status save_networks(const NodeConfig& config, const std::string& path);

// For commands that open a LUN on a host without a cluster.
inline constexpr const char* probe_initiator_name = "iqn.2026-11.io.holdfast:probe";
// "iqn.2026-11.io.holdfast:CLUSTER:NODE", of names that people chose, so that an array can allow it
// beforehand. Two clusters with the same names on one storage need names of their own (--initiator).
std::string default_initiator_name(const std::string& cluster_name, const std::string& node_name);

// "network=address", as in `--address` and in the database.
struct NetworkAddress {
  std::string network, address;
  std::string text() const { return network + "=" + address; }
};
Result<NetworkAddress> parse_network_address(std::string_view text);
// Ok for an IPv4 or IPv6 address that other hosts can be told. The error says what is wrong with it.
Status check_ip_address(const std::string& address);
// "192.0.2.1:7420", "[2001:db8::1]:7420".
std::string host_port(const std::string& address, uint16_t port);

}  // namespace holdfast
