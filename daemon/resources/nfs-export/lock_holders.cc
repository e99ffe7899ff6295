#include "lock_holders.h"

#include <arpa/inet.h>
#include <ifaddrs.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <sstream>

#include "base/io/read_file.h"

namespace holdfast::nfs {
namespace {

namespace files = std::filesystem;

constexpr size_t name_max = 255, line_max = 1200;

bool is_name(const std::string& text) {
  return !text.empty() && text.size() <= name_max && text.front() != '.' &&
         text.find('/') == std::string::npos;
}

bool is_printable(const std::string& line) {
  return !line.empty() && line.size() <= line_max &&
         std::all_of(line.begin(), line.end(), [](char c) { return c >= ' ' && c < 127; });
}

bool is_address(const std::string& text) {
  in6_addr ignored;
  return inet_pton(AF_INET, text.c_str(), &ignored) == 1 || inet_pton(AF_INET6, text.c_str(), &ignored) == 1;
}

std::string address_text(int family, const void* address) {
  char text[INET6_ADDRSTRLEN];
  return inet_ntop(family, address, text, sizeof text) != nullptr ? text : "";
}

// Parses "0900000A", or four such words, each in host byte order.
std::string address_in_table(const std::string& digits) {
  constexpr size_t word = 8;
  std::array<uint32_t, 4> words{};
  if (digits.size() != word && digits.size() != word * words.size()) return {};
  for (size_t i = 0; i < digits.size() / word; ++i)
    words[i] = static_cast<uint32_t>(std::strtoul(digits.substr(i * word, word).c_str(), nullptr, 16));
  return address_text(digits.size() == word ? AF_INET : AF_INET6, words.data());
}

// Lines such as "ipv4 tcp 0.0.0.0 2049".
std::set<int> server_ports() {
  std::set<int> out;
  for (auto& line : read_lines("/proc/fs/nfsd/portlist"))
    out.insert(atoi(line.substr(line.find_last_of(" ,") + 1).c_str()));
  return out;
}

}  // namespace

std::string statd_folder() {
  std::error_code ignored;
  for (const char* folder : {"/var/lib/nfs/statd/sm", "/var/lib/nfs/sm"})
    if (files::is_directory(folder, ignored)) return folder;
  return {};
}

LockHolders find_lock_holders() {
  LockHolders out;
  std::error_code error;
  for (files::directory_iterator at(statd_folder(), error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename(), noted = read_file(at->path()).value_or("");
    const std::string line = noted.substr(0, noted.find('\n'));
    if (is_name(name) && is_printable(line)) out.clients[name] = line;
  }
  if (out.clients.empty()) return out;
  const auto ports = server_ports();
  for (const char* table : {"/proc/net/tcp", "/proc/net/tcp6"})
    out.servers.merge(connected_addresses(read_file(table).value_or(""), ports));
  return out;
}

std::set<std::string> connected_addresses(const std::string& table, const std::set<int>& ports) {
  constexpr std::string_view established = "01";
  std::set<std::string> out;
  for (auto& line : split(table, '\n')) {
    std::istringstream fields(line);
    std::string number, here, there, state;
    const bool read = static_cast<bool>(fields >> number >> here >> there >> state);
    const size_t colon = here.find(':');
    if (!read || state != established || colon == std::string::npos) continue;
    if (!ports.contains(static_cast<int>(std::strtol(here.c_str() + colon + 1, nullptr, 16)))) continue;
    const std::string address = address_in_table(here.substr(0, colon));
    // Loopback addresses never move.
    if (!address.empty() && !address.starts_with("127.") && address != "::1") out.insert(address);
  }
  return out;
}

LockHolders read_lock_holders(const std::string& text) {
  LockHolders out;
  for (auto& line : split(text, '\n')) {
    std::istringstream words(line);
    std::string kind, name, noted;
    words >> kind >> name >> std::ws;
    std::getline(words, noted);
    if (kind == "server" && is_address(name)) out.servers.insert(name);
    if (kind == "client" && is_name(name) && is_printable(noted)) out.clients[name] = noted;
    if (kind == "v4-client" && is_v4_client(name, noted)) out.v4_clients[name] = noted;
    if (kind == "v4-scope" && is_server_scope(name)) out.scope = name;
  }
  return out;
}

std::string to_text(const LockHolders& holders) {
  std::string out = "# NFS clients with locks, for the next owner; made by Holdfast.\n";
  for (const auto& server : holders.servers) out += "server " + server + "\n";
  for (const auto& [name, noted] : holders.clients) out += "client " + name + " " + noted + "\n";
  if (!holders.scope.empty()) out += "v4-scope " + holders.scope + "\n";
  for (const auto& [id, principal] : holders.v4_clients)
    out += fmt::format("v4-client {} {}\n", id, principal);
  return out;
}

bool is_local(const std::string& address) {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return false;
  bool found = false;
  for (const ifaddrs* at = list; at != nullptr; at = at->ifa_next) {
    if (at->ifa_addr == nullptr) continue;
    const int family = at->ifa_addr->sa_family;
    if (family == AF_INET)
      found |= address_text(family, &reinterpret_cast<sockaddr_in*>(at->ifa_addr)->sin_addr) == address;
    if (family == AF_INET6)
      found |= address_text(family, &reinterpret_cast<sockaddr_in6*>(at->ifa_addr)->sin6_addr) == address;
  }
  freeifaddrs(list);
  return found;
}

}  // namespace holdfast::nfs
