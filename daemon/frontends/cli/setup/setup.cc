#include "frontends/cli/setup/setup.h"

#include <iterator>
#include <nlohmann/json.hpp>
#include <sstream>

#include "base/io/user_file.h"
#include "base/text/plain_name.h"
#include "base/text/shell_word.h"
#include "base/text/size.h"
#include "base/text/wwn.h"
#include "frontends/cli/setup/host_shell.h"
#include "frontends/cli/setup/storage.h"
#include "model/properties/timing.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "witness/client/names.h"

namespace holdfast::setup {
namespace {

constexpr size_t chap_bytes_max = 4096, package_bytes_max = 512 << 20;

std::vector<std::string> words_of(const std::string& text) {
  std::istringstream stream(text);
  return {std::istream_iterator<std::string>(stream), std::istream_iterator<std::string>()};
}

// Applies the rules of `cluster set` that need no cluster.
Status check_properties(const std::vector<std::string>& given) {
  HOLDFAST_TRY(const auto properties, ops::parse_properties(given, {}));
  core::Timing timing = core::timing_from(core::Tree());
  for (const auto& property : properties) {
    if (const auto* known = core::find_property(core::Scope::cluster, "", property.name());
        known && known->secret)
      return refusal(
          fmt::format("Cannot use --set {}: the plan would show the secret", property.name()),
          fmt::format("After setup, run: holdfast cluster set --from-file {}=FILE", property.name()));
    HOLDFAST_TRY(const auto value,
                 core::parse_property(core::Scope::cluster, "", property.name(), {.text = property.value()}));
    for (const auto& one : core::timing_properties)
      if (property.name() == one.name && value.has_number())
        timing.*one.member = Duration::milliseconds(static_cast<int64_t>(value.number()));
  }
  return core::check_timing(timing);
}

// Also normalizes the portals.
Status check_options(const ops::Context& context, Options* options) {
  auto names = options->hosts;
  if (!options->name.empty()) names.push_back(options->name);
  for (const auto& name : names)
    if (!is_plain_name(name) || name.starts_with('-'))
      return refusal(
          fmt::format("Cannot use the name '{}': expected 1 to 63 letters, digits, '-', '.' or '_'", name),
          name == options->name
              ? "Choose another --name"
              : "Use plain names, and put the address or port of a host into ~/.ssh/config");
  if (base_name(options->package).starts_with("cockpit-"))
    return refusal(
        fmt::format("Cannot use --package {}: that is the package of the web page", options->package),
        "Name the package whose name starts with 'holdfast'");
  if (options->hosts.size() < 2)
    return refusal("Cannot set up a cluster with one host",
                   "Name all present and new nodes: holdfast setup n1 n2");
  for (const auto& target : options->targets)
    if (target.empty() || !is_alphanumeric(target, ".-_:@"))
      return refusal(fmt::format("Cannot use target '{}': expected an iSCSI name", target),
                     "Omit --target to list the targets");
  for (auto& portal : options->portals) {
    HOLDFAST_TRY(portal, parse_portal(portal));
  }
  if (!options->witness_token.empty() && (!options->quorum_disk.empty() || options->keep_witnesses))
    return refusal("Cannot combine --witness with --quorum-disk or --keep-witnesses",
                   "Omit one of the options");
  if (options->witness_token == "-" && options->chap_file == "-")
    return refusal("Cannot read both --witness and --chap-file from standard input",
                   "Put the CHAP settings into a file");
  RETURN_IF_ERROR(check_properties(options->properties));
  auto disks = options->data_disks;
  if (!options->quorum_disk.empty()) disks.push_back(options->quorum_disk);
  for (const auto& text : disks)
    if (context.yes && disk::is_wwn_suffix(text))
      return refusal(fmt::format("Cannot use the suffix {}: --yes needs the whole WWN", text),
                     "Show the WWN with: holdfast disk list --local");
  return {};
}

// One run of the command: the questions, the plans and the progress.
class Session {
 public:
  Session(ops::Context& context, Options options)
      : context_(context), options_(std::move(options)), out_(context.json ? unused_text_ : context.out) {}

  Status run() {
    ops::set_line_limit(out_, 0);  // A table must not cut the WWN or the contents of a disk.
    RETURN_IF_ERROR(read_chap());
    RETURN_IF_ERROR(read_witness_token());
    if (!options_.package.empty()) {
      HOLDFAST_TRY(package_, read_bytes(options_.package, package_bytes_max));
    }
    out_ << fmt::format("Inspecting {}\n", join(options_.hosts)) << std::flush;
    RETURN_IF_ERROR(inspect());
    RETURN_IF_ERROR(plan_packages(hosts_, options_, false));  // Refuses before the first question.
    const bool knew_initiators = knows_initiators();
    if (can_ask()) RETURN_IF_ERROR(ask_for_portals());
    RETURN_IF_ERROR(install_packages());
    if (options_.dry_run && !steps_.empty()) {
      out_ << "\nThe other plans depend on the result of these steps.\n";
      return finish({});
    }
    if (can_ask() && !knew_initiators) RETURN_IF_ERROR(ask_for_access());
    if (can_ask()) RETURN_IF_ERROR(ask_for_targets());
    HOLDFAST_TRY(const Plan first, plan_hosts(hosts_, options_));
    RETURN_IF_ERROR(carry_out(first, "prepare the hosts and attach the storage"));
    if (options_.dry_run && !first.steps.empty()) {
      out_ << "\nThe plan for the cluster depends on the result of these steps.\n";
      return finish(first.notes);
    }
    if (can_ask()) RETURN_IF_ERROR(ask_for_disks());
    if (can_ask()) RETURN_IF_ERROR(ask_for_witness());
    HOLDFAST_TRY(Plan second, plan_cluster(hosts_, options_));
    // An empty plan is not shown, but its firewall rules are needed before the join.
    if (first.steps.empty())
      second.notes.insert(second.notes.begin(), first.notes.begin(), first.notes.end());
    RETURN_IF_ERROR(carry_out(second, "set up the cluster"));
    HOLDFAST_TRY(const auto notes, verify());
    return finish(notes);
  }

 private:
  bool can_ask() const { return context_.interactive && !context_.yes && !context_.json; }

  Status inspect() {
    HOLDFAST_TRY(hosts_, inspect_hosts(context_, options_));
    return {};
  }

  Status read_chap() {
    if (options_.chap_file.empty()) return {};
    HOLDFAST_TRY(const auto text, ops::read_input(context_, options_.chap_file, chap_bytes_max));
    HOLDFAST_TRY(chap_,
                 chap_settings(text, options_.chap_file == "-" ? "standard input" : options_.chap_file));
    return {};
  }

  Status read_witness_token() {
    if (options_.witness_token.empty()) return {};
    HOLDFAST_TRY(options_.witness_token, ops::read_word(context_, options_.witness_token));
    if (const auto token = witness::Token::parse(options_.witness_token); !token)
      return fail("Cannot use the witness", token.error());
    return {};
  }

  std::unexpected<Error> cancelled() const {
    return fail(ErrorCode::cancelled,
                steps_.empty() ? "Cancelled: nothing was changed"
                               : "Cancelled: the finished steps stay, and no shared disk was changed");
  }

  Result<std::vector<std::string>> ask(const std::string& question) {
    out_.flush();
    context_.err << question << std::flush;
    std::string line;
    if (!std::getline(context_.in, line)) return cancelled();
    return words_of(line);
  }

  bool knows_initiators() const {
    return std::ranges::none_of(hosts_, [](const Host& host) { return host.facts.initiator.empty(); });
  }

  void print_initiators() {
    out_ << "The array must allow these initiators:\n";
    for (const Host& host : hosts_) print_indented(host.name + ": " + host.facts.initiator);
  }

  Status ask_for_portals() {
    if (!options_.portals.empty() || !options_.witness_token.empty() || !shared_disks(hosts_).empty() ||
        std::ranges::all_of(hosts_, &Host::configured))
      return {};
    out_ << "Setup sees no shared disk yet.\n";
    if (knows_initiators()) print_initiators();
    out_ << "If you have no iSCSI array, leave the answer empty.\n";
    HOLDFAST_TRY(options_.portals, ask("Address of the iSCSI array (--portal): "));
    RETURN_IF_ERROR(check_options(context_, &options_));
    return inspect();
  }

  // The disks of a host are known only once it has Holdfast, so a second plan may follow the first.
  Status install_packages() {
    const bool knew_disks = uses_disks(hosts_, options_);
    HOLDFAST_TRY(const Plan plan, plan_packages(hosts_, options_, can_ask()));
    const Status installed = carry_out(plan, "install packages");
    // The cluster also works without the optional packages.
    if (!installed && installed.error().code == ErrorCode::cancelled &&
        std::ranges::all_of(hosts_, &Host::has_holdfast)) {
      out_ << "Setup continues without these packages.\n";
      return {};
    }
    RETURN_IF_ERROR(installed);
    for (const Host& host : hosts_)
      if (!host.has_holdfast && !options_.dry_run)
        return refusal(
            fmt::format("Cannot set up {}: {} has not installed Holdfast", host.name, options_.package),
            "Give the package holdfast to --package");
    return !knew_disks && uses_disks(hosts_, options_) ? install_packages() : Status();
  }

  // The initiator of a host gets its name when setup installs it.
  Status ask_for_access() {
    if (options_.portals.empty() || !knows_initiators()) return {};
    print_initiators();
    RETURN_IF_ERROR(ask("Give them access to the LUNs on the array, and press Enter: "));
    return inspect();
  }

  Status ask_for_targets() {
    if (const auto offered = offered_targets(hosts_); options_.targets.empty() && offered.size() > 1) {
      out_ << "The array offers these targets:\n";
      print_indented(join(offered, "\n"));
      HOLDFAST_TRY(options_.targets, ask("Targets of the cluster (--target): "));
    }
    return check_options(context_, &options_);
  }

  Status ask_for_disks() {
    const bool quorum = needs_third_witness(hosts_, options_);
    const bool data =
        options_.data_disks.empty() && !options_.no_fencing_test && needs_fencing_test(hosts_, options_);
    const Disks disks = shared_disks(hosts_);
    if (disks.empty() || (!quorum && !data)) return {};
    print_disks("All hosts see these disks:", disks);
    if (quorum) {
      HOLDFAST_TRY(const auto answer, ask("Empty disk for the quorum (--quorum-disk): "));
      options_.quorum_disk = join(answer, " ");
    }
    if (data) {
      HOLDFAST_TRY(options_.data_disks,
                   ask("Disks for data, with an empty disk for the fencing test (--data-disk): "));
    }
    return {};
  }

  Status ask_for_witness() {
    if (!needs_third_witness(hosts_, options_)) return {};
    out_ << "\nTwo machines alone cannot fail over safely. Without a quorum disk, they need a witness.\n"
            "Install Holdfast on a third machine, and run there with its IP address:\n";
    print_indented(witness_token_command);
    HOLDFAST_TRY(const auto answer, ask("Token of the witness (--witness): "));
    options_.witness_token = join(answer, " ");
    RETURN_IF_ERROR(check_options(context_, &options_));
    return read_witness_token();
  }

  void print_indented(const std::string& text) {
    for (const auto& line : split(text, '\n')) out_ << "      " << in_one_line(line) << "\n";
  }

  void print_disks(const char* title, const Disks& disks) {
    ops::Table table({"DISK", "SIZE", "WWN", "CONTENTS"});
    for (const auto& [identity, disk] : disks)
      table.row({disk.suffix, format_size(disk.size_bytes), identity, contents_text(disk)});
    out_ << "\n" << title << "\n";
    table.print(out_, "  ");
  }

  void print_notes(const std::vector<std::string>& notes) {
    if (!notes.empty()) out_ << "\nLeft for you to do:\n";
    for (const auto& note : notes) out_ << "  - " << in_one_line(note) << "\n";
  }

  // ops::confirm() would claim that nothing was changed, also after the first plan.
  Status confirm(const char* purpose) {
    if (context_.yes) return {};
    if (!can_ask())
      return refusal(fmt::format("Cannot {}: the plan needs a confirmation on a terminal", purpose),
                     "Repeat the command with --yes");
    HOLDFAST_TRY(const auto words, ask(fmt::format("\nThese steps {}. Continue? [y/N] ", purpose)));
    const std::string answer = to_lower_ascii(join(words));
    return answer == "y" || answer == "yes" ? Status() : cancelled();
  }

  // Shows, confirms and runs the plan, and then reads new facts.
  Status carry_out(const Plan& plan, const char* purpose) {
    if (plan.steps.empty()) return {};
    out_ << fmt::format("\nPlan to {}:\n", purpose);
    for (const Step& step : plan.steps) {
      out_ << fmt::format("  {}: {}\n", step.host, in_one_line(step.purpose));
      print_indented(step.command);
    }
    if (!plan.written.empty()) print_disks("The plan writes to these disks:", plan.written);
    if (!options_.dry_run) {
      print_notes(plan.notes);
      RETURN_IF_ERROR(confirm(purpose));
    }
    for (const Step& step : plan.steps)
      steps_.push_back({{"host", step.host}, {"purpose", step.purpose}, {"command", step.command}});
    if (options_.dry_run) return {};
    size_t number = 0;
    for (const Step& step : plan.steps) {
      out_ << fmt::format("[{}/{}] {}: {}\n", ++number, plan.steps.size(), step.host,
                          in_one_line(step.purpose))
           << std::flush;
      RETURN_IF_ERROR(run_step(step));
    }
    return inspect();
  }

  Status run_step(const Step& step) {
    const std::string input = step.kind == Step::reads_chap            ? chap_
                              : step.kind == Step::reads_token         ? token_
                              : step.kind == Step::reads_package       ? package_
                              : step.kind == Step::reads_witness_token ? options_.witness_token
                                                                       : "";
    // The system tools do not sync their files, and a test of a power cut often follows.
    const std::string script = fmt::format("({}) && sync -f /etc /var/lib", step.command);
    HOLDFAST_TRY(auto outcome, run_on_host(context_, options_, step.host, script, input));
    if (step.kind == Step::prints_token) take_token(&outcome.output);
    // Setup chooses the witnesses itself, so it omits the check's advice about them.
    auto lines = split(trim(outcome.output), '\n');
    if (step.kind == Step::check)
      std::erase_if(lines, [](const std::string& line) {
        return line.find("holdfast quorum set") != std::string::npos;
      });
    const std::string output = join(lines, "\n");
    if (outcome.exit_code != 0 || step.kind == Step::check) print_indented(output);
    if (outcome.exit_code == 0) {
      if (step.kind == Step::check) keep_warnings(lines);
      return {};
    }
    if (step.kind == Step::check) {
      RETURN_IF_ERROR(inspect());
      if (options_.no_fencing_test || !needs_fencing_test(hosts_, options_)) {
        notes_.emplace_back(
            "The cluster has failed a check. Correct the findings of: holdfast cluster check");
        return {};
      }
    }
    const std::string failure = fmt::format("Cannot {} on {}", step.purpose, step.host);
    if (!step.is_optional)
      return fail(ErrorCode::io,
                  with_reason(failure, context_.json ? output : "the command failed with the output above"),
                  0, step.advice + " Then repeat 'holdfast setup', which skips the finished steps");
    notes_.push_back(with_reason(failure, output));
    return {};
  }

  // A warning of `cluster check` reads "NODE ITEM: TEXT".
  void keep_warnings(const std::vector<std::string>& lines) {
    for (const auto& line : lines)
      if (const auto words = words_of(line);
          words.size() > 2 && is_in(words[0], options_.hosts) && words[1].ends_with(':'))
        notes_.push_back(line);
  }

  void take_token(std::string* output) {
    for (const auto& word : words_of(*output)) {
      if (!pki::decode_token(word)) continue;
      token_ = word;
      output->replace(output->find(word), word.size(), "TOKEN");
    }
  }

  // A tool can exit with 0 and do nothing, so the final facts must lead to empty plans. Returns their notes.
  Result<std::vector<std::string>> verify() const {
    auto notes = notes_;
    for (const auto planner : {plan_hosts, plan_cluster}) {
      HOLDFAST_TRY(const Plan rest, planner(hosts_, options_));
      for (const Step& step : rest.steps)
        if (!step.is_optional && !options_.dry_run)
          return fail(ErrorCode::io,
                      fmt::format("Cannot {} on {}: the step had no lasting effect", step.purpose, step.host),
                      0, "Run its command on that host, and repeat setup: " + step.command);
      notes.insert(notes.end(), rest.notes.begin(), rest.notes.end());
    }
    return notes;
  }

  Status finish(const std::vector<std::string>& notes) {
    if (context_.json)
      ops::print_json(context_.out, {{"done", !options_.dry_run}, {"steps", steps_}, {"notes", notes}});
    out_ << "\n";
    if (!options_.dry_run)
      out_ << fmt::format("Cluster '{}' runs on {}.\n", in_one_line(hosts_.front().facts.cluster),
                          join(options_.hosts));
    if (options_.dry_run || steps_.empty()) {
      out_ << "Nothing was changed.\n";
    } else {
      if (!options_.data_disks.empty())
        out_ << fmt::format(
            "To protect a database, run: holdfast group create db --template postgresql Address=ADDRESS "
            "Device={}\n",
            shell_word(options_.data_disks.front()));
      out_ << "List the templates of all services with: holdfast group templates\n";
    }
    print_notes(notes);
    return {};
  }

  ops::Context& context_;
  Options options_;
  std::ostringstream unused_text_;  // Takes the text for people with --json.
  std::ostream& out_;
  Hosts hosts_;
  std::string chap_, token_, package_;
  ops::Json steps_ = ops::Json::array();
  std::vector<std::string> notes_;  // The failures of optional steps, and the warnings of the check.
};

}  // namespace

int run_setup(ops::Context& context, const Options& options) {
  Options checked = options;
  if (const Status valid = check_options(context, &checked); !valid)
    return ops::report(context, valid.error(), ops::exit_usage);
  const Status done = Session(context, std::move(checked)).run();
  context.out.flush();
  return done ? ops::exit_ok : ops::report(context, done.error());
}

}  // namespace holdfast::setup
