#include "frontends/cli/config_files/node_files.h"

#include <istream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <ostream>

namespace holdfast::cli::config_files {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Snapshot, roots, archive, modified_ns, public_files, addresses)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Replacement, group, roots, old_archive, new_archive, paths)

namespace {

// Messages travel as CBOR, because file names and archives are not UTF-8.
using Message = nlohmann::json;

constexpr Duration request_timeout = Duration::seconds(300);
// The answer is one hexadecimal line, because ssh may print warnings into the same stream.
constexpr std::string_view answer_prefix = "holdfast-files ";

Result<Message> execute(Context& context, const Message& request) {
  if (!context.environment.is_root())
    return fail(ErrorCode::permission, "ssh does not log in as root", 0, "Add --ssh User=root");
  HOLDFAST_TRY(const auto config, load_node_config(context.config_path));
  if (config.cluster_id != request.at("cluster_id").get<std::string>() ||
      config.node_name != request.at("node").get<std::string>())
    return fail(ErrorCode::conflict,
                fmt::format("ssh connects to node {} of cluster {}", config.node_name, config.cluster_name),
                0, "Add the right address to ~/.ssh/config");
  if (request.contains("replacement")) {
    HOLDFAST_TRY(const auto remark, replace_files(request.at("replacement").get<Replacement>()));
    return Message(remark);
  }
  auto roots = request.at("paths").get<std::vector<std::string>>();
  if (request.at("follow_links").get<bool>()) {
    HOLDFAST_TRY(roots, with_link_targets(roots));
  }
  HOLDFAST_TRY(auto snapshot, take_snapshot(roots));
  snapshot.addresses = context.environment.local_addresses();
  return Message(snapshot);
}

Result<Message> decode_answer(std::string_view output) {
  const size_t start = output.find(answer_prefix);
  if (start == std::string_view::npos)
    return fail(ErrorCode::version,
                with_reason("the node did not understand the request",
                            std::string(output.substr(0, output.find('\n')))),
                0, "Install this release of Holdfast on that node");
  std::string bytes;
  for (size_t i = start + answer_prefix.size(); const auto byte = to_number<uint8_t>(output.substr(i, 2), 16);
       i = std::min(i + 2, output.size()))
    bytes += static_cast<char>(*byte);
  const Message answer = Message::from_cbor(bytes);
  if (answer.contains("result")) return answer.at("result");
  return fail(error_code_from(answer.at("code")), answer.at("message"), answer.at("errno"),
              answer.at("hint"));
}

// Turns the exceptions of the JSON library into an error.
template <typename Function>
auto checked(const Function& function) -> decltype(function()) {
  try {
    return function();
  } catch (const Message::exception& error) {
    return fail(ErrorCode::corrupt, with_reason("a message is incomplete or invalid", error.what()), 0,
                "Install the same release of Holdfast on all nodes, and repeat the command");
  }
}

}  // namespace

int answer_request(Context& context) {
  const std::string input(std::istreambuf_iterator<char>(context.in), {});
  const auto result = checked([&] { return execute(context, Message::from_cbor(input)); });
  const auto bytes = Message::to_cbor(result ? Message{{"result", *result}}
                                             : Message{{"code", result.error().code},
                                                       {"message", result.error().message},
                                                       {"errno", result.error().os_errno},
                                                       {"hint", result.error().hint}});
  context.out << answer_prefix << to_hex(bytes.data(), bytes.size()) << "\n";
  return exit_ok;
}

Result<Message> NodeFiles::send(const std::string& node, Message request) const {
  request["cluster_id"] = cluster_id_;
  request["node"] = node;
  if (node == local_node_) return execute(context_, request);
  std::string input;
  Message::to_cbor(request, input);
  HOLDFAST_TRY(const auto output,
               remote_.ask(node, join(std::array{"holdfast", request_option, "|| true"}, " "),
                           request_timeout, input));
  return decode_answer(output);
}

Result<Snapshot> NodeFiles::read(const std::string& node, const std::vector<std::string>& paths,
                                 bool follow_links) const {
  return checked([&] {
    return send(node, {{"paths", paths}, {"follow_links", follow_links}})
        .transform([](const Message& answer) { return answer.get<Snapshot>(); });
  });
}

Result<std::string> NodeFiles::replace(const std::string& node, const Replacement& replacement) const {
  return checked([&] {
    return send(node, {{"replacement", replacement}}).transform([](const Message& answer) {
      return answer.get<std::string>();
    });
  });
}

}  // namespace holdfast::cli::config_files
