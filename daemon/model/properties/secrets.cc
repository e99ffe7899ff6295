#include "model/properties/secrets.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "base/disk_identity.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/secret_hints.h"
#include "proto/api.pb.h"

namespace holdfast::core {
namespace {

constexpr std::string_view parameters = "/Parameters";
constexpr size_t chap_login_bytes_max = 4096;  // four percent-encoded fields of 255 bytes

std::string without_secrets(const std::string& text) {
  if (is_lun_url(text)) {
    const std::string lun(without_login(text));
    return "iscsi://" + lun == text ? text : "iscsi://" + std::string(secret_shown) + "@" + lun;
  }
  const size_t equals = text.find('=');
  if (equals == std::string::npos || !names_a_secret(text.substr(0, equals))) return without_logins(text);
  return text.substr(0, equals + 1) + std::string(secret_shown);
}

// Releases up to 0.3.0 accepted some credentials in FenceOptions. `item` is NAME=VALUE or NODE:NAME=VALUE.
std::string without_fence_credential(const std::string& item) {
  const size_t equals = item.find('=');
  const std::string name = item.substr(0, equals);
  if (equals == std::string::npos ||
      !is_fence_credential(name.substr(name.find(':') + 1), item.substr(equals + 1)))
    return item;
  return name + "=" + std::string(secret_shown);
}

bool holds_mark(const std::string& text) {
  return text.find(secret_shown) != std::string::npos;
}

// A partly hidden item matches one current item with the same visible part. The bare mark matches all items.
std::vector<std::string> items_with_hidden_of(std::vector<std::string> now,
                                              const std::vector<std::string>& shown) {
  std::vector<std::string> out;
  for (const auto& item : shown) {
    if (item == secret_shown) {
      out.insert(out.end(), now.begin(), now.end());
      if (now.empty()) out.push_back(item);
      continue;
    }
    const auto meant =
        !holds_mark(item) ? now.end() : std::find_if(now.begin(), now.end(), [&](const auto& known) {
          return without_secrets(known) == item || without_fence_credential(known) == item;
        });
    out.push_back(meant == now.end() ? item : *meant);
    if (meant != now.end()) now.erase(meant);  // each item matches only once
  }
  return out;
}

std::vector<std::string> items_of(const Value& value) {
  if (!value.has_list()) return {display(value)};
  return {value.list().items().begin(), value.list().items().end()};
}

Value hide_outside_parameters(std::string_view key, std::string_view name, const Value& value) {
  if (value.kind_case() == Value::KIND_NOT_SET) return value;
  if (key == "cluster" && name == cluster::FenceSecrets && !display(value).empty())
    return list_value({std::string(secret_shown)});
  if (key == "cluster" && name == cluster::FenceOptions && value.has_list()) {
    Value shown = value;
    for (auto& item : *shown.mutable_list()->mutable_items()) item = without_fence_credential(item);
    return shown;
  }
  const bool recipient = key.starts_with("alerts/recipients/");
  if (recipient && name == "To" && public_address(value.text()) != value.text())
    return text_value(public_address(value.text()) + " " + std::string(secret_shown));
  const bool setting = recipient && name != "To" && name != "Way" && name != "Level";
  // The undo record holds commands with the earlier values of parameters.
  if (setting || (key == "unconfirmed" && value.has_binary())) return text_value(std::string(secret_shown));
  return value;
}

// For a parameter whose resource type is not known: hides what any type hides.
Value hide_parameter(std::string_view name, const Value& value) {
  std::string_view type;
  for (const Property& known : all_properties())
    if (known.name == name && (type.empty() || known.secret)) type = known.type;
  return for_everybody(type, name, value);
}

}  // namespace

std::string without_logins(std::string text, std::string_view mark) {
  for (size_t at = text.find("://"); at != std::string::npos; at = text.find("://", at)) {
    at += 3;
    // A CHAP secret can contain spaces and "://", so an iSCSI login extends to the next '@' of the line.
    size_t from = at;
    const std::string_view rest = std::string_view(text).substr(at);
    if (at >= 8 && is_lun_url(std::string_view(text).substr(at - 8)) &&
        starts_with_login(rest.substr(0, std::min(rest.find_first_of(" \t\n"), chap_login_bytes_max))))
      if (const size_t stop = rest.substr(0, chap_login_bytes_max).find_first_of("@\n");
          stop != std::string_view::npos && rest[stop] == '@')
        from += stop;
    const size_t end = std::min({text.find_first_of(" \t\n", from), text.find("://", from), text.size()});
    const size_t login = login_end(std::string_view(text).substr(at, end - at));
    if (login != std::string::npos) text.replace(at, login, mark);
  }
  return text;
}

std::string public_address(const std::string& address) {
  if (!address.starts_with("http") || address.find("://") == std::string::npos)
    return without_logins(address);
  const size_t start = address.find("://") + 3;
  const size_t end = address.find_first_of("/?#", start);
  const size_t login = address.rfind('@');
  // An '@' after the first slash belongs to the path or ends a password, so the host is unknown.
  if (login != std::string::npos && login > end) return address.substr(0, start) + "…";
  const size_t host = login == std::string::npos ? start : login + 1;
  return address.substr(0, start) + address.substr(host, end - host) + (end == std::string::npos ? "" : "/…");
}

std::string without_secrets_of(const Tree& tree, const std::string& resource, std::string text) {
  constexpr size_t shortest = 4;  // shorter values occur in ordinary text
  if (text.empty()) return text;
  const auto hide = [&](const std::string& secret) {
    for (size_t at = text.find(secret); secret.size() >= shortest && at != std::string::npos;
         at = text.find(secret, at + 3))
      text.replace(at, secret.size(), "***");
  };
  const std::string type = tree.get(resource_path(resource), resource::Type);
  for (const auto& [name, value] : tree.key(parameters_path(resource)).values) {
    if (same_value(for_everybody(type, name, value), value)) continue;
    for (std::string secret : items_of(value)) {
      if (is_lun_url(secret)) {
        secret.erase(secret.size() - without_login(secret).size()).erase(0, secret.find("//") + 2);
      } else if (const size_t equals = secret.find('=');
                 equals != std::string::npos && !names_a_secret(name)) {
        // Paths and ports stay readable, because they explain most failures.
        const std::string key = secret.substr(0, equals);
        secret.erase(0, equals + 1);
        const bool is_path = secret.starts_with('/') && is_alphanumeric(secret, "/._-:");
        if (!names_a_secret(key) && (is_path || !suggests_secret(key, secret))) continue;
      }
      hide(secret);
      // An agent can print the words of a value separately.
      for (const auto& word : split(secret, ' '))
        if (const size_t equals = word.find('=');
            equals != std::string::npos && suggests_secret(word.substr(0, equals), ""))
          hide(word.substr(equals + 1));
    }
  }
  return without_logins(std::move(text), "***");
}

bool names_a_secret(std::string_view name) {
  std::string small(name);
  std::transform(small.begin(), small.end(), small.begin(), lower_ascii);
  static constexpr std::string_view words[] = {"password", "passwd",     "passphrase", "secret",
                                               "token",    "credential", "private",    "enrollmenthash"};
  static constexpr std::string_view ends[] = {"_key", "-key", "apikey", "_pass", "_pw", "_pwd"};
  return std::any_of(std::begin(words), std::end(words),
                     [&](auto word) { return small.find(word) != std::string::npos; }) ||
         std::any_of(std::begin(ends), std::end(ends), [&](auto end) { return small.ends_with(end); });
}

bool is_fence_credential(std::string_view name, std::string_view value) {
  const size_t scheme = value.find("://");
  const bool has_login =
      scheme != std::string_view::npos && value.find('@', scheme) != std::string_view::npos;
  return has_login || names_a_secret(name) ||
         std::ranges::any_of(Names{"community", "pass", "key", "auth", "hexadecimal_kg", "hexadecimal-kg"},
                             [&](std::string_view word) { return same_letters(name, word); });
}

Value for_everybody(std::string_view type, std::string_view name, const Value& value) {
  const Property* known = find_property(Scope::parameter, type, name);
  const bool secret = known != nullptr ? known->secret : names_a_secret(name);
  const bool empty = value.kind_case() == Value::KIND_NOT_SET || (value.has_text() && value.text().empty()) ||
                     (value.has_list() && value.list().items().empty());
  if (empty) return value;
  const std::string mark(secret_shown);
  if (secret) return value.has_list() ? list_value({mark}) : text_value(mark);
  Value out = value;
  if (out.has_text()) out.set_text(without_secrets(out.text()));
  if (out.has_list())
    for (auto& item : *out.mutable_list()->mutable_items()) item = without_secrets(item);
  return out;
}

Value for_everybody(const Tree& tree, std::string_view key, std::string_view name, const Value& value) {
  if (!key.starts_with("resources/") || !key.ends_with(parameters))
    return hide_outside_parameters(key, name, value);
  return for_everybody(tree.get(key.substr(0, key.size() - parameters.size()), resource::Type), name, value);
}

void hide_secrets(api::Status* status) {
  for (auto& p : *status->mutable_cluster_properties())
    if (p.is_list())
      *p.mutable_list() =
          hide_outside_parameters("cluster", p.name(), list_value({p.list().begin(), p.list().end()}))
              .list()
              .items();
  for (auto& resource : *status->mutable_resources())
    for (auto& p : *resource.mutable_properties()) {
      const bool own = find_property(Scope::resource, {}, p.name()) != nullptr;
      if (own) continue;
      Value value = p.is_list() ? list_value({p.list().begin(), p.list().end()}) : text_value(p.value());
      value = for_everybody(resource.type(), p.name(), value);
      p.set_is_list(value.has_list());
      *p.mutable_list() = value.list().items();
      p.set_value(value.text());
    }
}

void hide_secrets(api::Command* command) {
  for (auto& p : *command->mutable_properties()) {
    const Value value = hide_parameter(
        p.name(), p.is_list() ? list_value({p.list().begin(), p.list().end()}) : text_value(p.value()));
    *p.mutable_list() = value.list().items();
    // A plan also shows the commands that were refused, and their URLs can be malformed.
    const bool may_have_login = p.name() == physical_disk::Device.name && !holds_mark(value.text());
    p.set_value(may_have_login ? shown_device(value.text()) : value.text());
  }
}

void hide_secrets(tree::PastChange* change) {
  const std::string& key = change->key();
  const auto hide = [&](const std::string& name, Value* value) {
    *value = key.starts_with("resources/") && key.ends_with(parameters)
                 ? hide_parameter(name, *value)
                 : hide_outside_parameters(key, name, *value);
  };
  if (change->has_old_value()) hide(change->name(), change->mutable_old_value());
  if (change->has_new_value()) hide(change->name(), change->mutable_new_value());
  for (auto& [name, value] : *change->mutable_deleted()) hide(name, &value);
}

bool is_withheld(const Value& value) {
  const auto items = items_of(value);
  return std::any_of(items.begin(), items.end(), holds_mark);
}

std::vector<std::string> withheld_in(const Tree& tree) {
  std::vector<std::string> out;
  for (const auto& field : {cluster::FenceOptions, cluster::FenceSecrets})
    if (is_withheld(list_value(tree.get("cluster", field))))
      out.push_back(fmt::format("{} of the cluster", field.name));
  for (const auto& resource : tree.children("resources"))
    for (const auto& [name, value] : tree.key(parameters_path(resource)).values)
      if (is_withheld(value)) out.push_back(name + " of " + resource);
  return out;
}

Value with_hidden_of(const Value& now, const Value& shown) {
  if (!is_withheld(shown)) return shown;
  if (const auto items = items_of(shown); items.size() == 1 && items[0] == secret_shown) return now;
  auto items = items_with_hidden_of(items_of(now), items_of(shown));
  return shown.has_list() ? list_value(std::move(items)) : text_value(items[0]);
}

}  // namespace holdfast::core
