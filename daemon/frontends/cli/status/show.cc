#include <iostream>
#include <nlohmann/json.hpp>

#include "base/version.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/status/status_text.h"
#include "model/health/health.h"
#include "model/health/problem_list.h"
#include "ops/history/event_kinds.h"
#include "ops/history/events.h"
#include "ops/history/plain_events.h"
#include "ops/session/output.h"
#include "ops/session/progress.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

// Runs `use` with the status, or reports why there is none. `properties`: also those of groups and resources.
template <typename Use>
int with_status(Context& context, Use use, Whom whom = Whom::member, bool properties = true) {
  auto client = connect(context, whom);
  if (!client) return report_service(context, client.error());
  const Progress progress(context, *client, "Reading the status");
  auto status = properties ? client->status(service_timeout) : client->overview(service_timeout);
  if (!status) return report_service(context, status.error());
  if (whom == Whom::member && !context.json && !core::is_seen_from_member(*status))
    print_warning(
        context,
        fmt::format(
            "Node '{}' is not a member, so its answer is incomplete. Show the cause with: holdfast status",
            status->node_name()));
  return use(*status);
}

template <typename Objects>
int show_one(Context& context, const Objects& objects, const char* kind, const std::string& name,
             const std::function<void(const typename Objects::value_type&)>& print) {
  std::string known;
  for (const auto& object : objects) {
    if (object.name() == name) {
      print(object);
      return exit_ok;
    }
    append_item(known, ", ", object.name());
  }
  return report(context, {ErrorCode::not_found, 0, fmt::format("Cannot find {} '{}'", kind, name),
                          known.empty() ? "Show the cluster with: holdfast cluster status"
                                        : fmt::format("Use one of: {}", known)});
}

}  // namespace

int cluster_status(Context& c, const NoOptions&) {
  const auto print = [&](const api::Status& s) {
    c.json ? print_json(c.out, to_json(s)) : print_status(c.out, s, c.verbose);
    return exit_ok;
  };
  return with_status(c, print, Whom::anybody, c.json);
}

int cluster_show(Context& c, const NoOptions&) {
  return with_status(c, [&](const api::Status& s) {
    Json json = {{"cluster_name", s.cluster_name()},
                 {"cluster_id", s.cluster_id()},
                 {"functional_level", s.functional_level()},
                 {"maintenance", s.maintenance()},
                 {"properties", to_json(s.cluster_properties())}};
    if (c.json) {
      print_json(c.out, json);
    } else {
      c.out << "Cluster:      " << s.cluster_name() << "\nId:           " << s.cluster_id()
            << "\nLevel:        " << s.functional_level() << "\nProperties:\n";
      print_properties(c.out, s.cluster_properties());
    }
    return exit_ok;
  });
}

int node_list(Context& c, const NoOptions&) {
  return with_status(
      c,
      [&](const api::Status& s) {
        c.json ? print_json(c.out, to_json(s.nodes())) : print_nodes(c.out, s);
        return exit_ok;
      },
      Whom::member, false);
}
int group_list(Context& c, const NoOptions&) {
  return with_status(
      c,
      [&](const api::Status& s) {
        c.json ? print_json(c.out, to_json(s.groups())) : print_groups(c.out, s);
        return exit_ok;
      },
      Whom::member, c.json);
}
int resource_list(Context& c, const NoOptions&) {
  return with_status(
      c,
      [&](const api::Status& s) {
        c.json ? print_json(c.out, to_json(s.resources())) : print_resources(c.out, s);
        return exit_ok;
      },
      Whom::member, c.json);
}

int node_show(Context& c, const ShowOptions& o) {
  return with_status(
      c,
      [&](const api::Status& s) {
        return show_one(c, s.nodes(), "node", o.object, [&](const api::NodeStatus& n) {
          c.json ? print_json(c.out, to_json(n)) : print_node(c.out, n, s);
        });
      },
      Whom::member, false);
}
int group_show(Context& c, const ShowOptions& o) {
  return with_status(c, [&](const api::Status& s) {
    return show_one(c, s.groups(), "group", o.object, [&](const api::GroupStatus& g) {
      c.json ? print_json(c.out, to_json(g)) : print_group(c.out, g, s);
    });
  });
}
int resource_show(Context& c, const ShowOptions& o) {
  return with_status(c, [&](const api::Status& s) {
    return show_one(c, s.resources(), "resource", o.object, [&](const api::ResourceStatus& r) {
      c.json ? print_json(c.out, to_json(r)) : print_resource(c.out, r);
    });
  });
}

int quorum_status(Context& c, const NoOptions&) {
  const auto print = [&](const api::Status& s) {
    c.json ? print_json(c.out, to_json(s.quorum(), s)) : print_quorum(c.out, s);
    return exit_ok;
  };
  return with_status(c, print, Whom::anybody, false);
}

int version(Context& c, const NoOptions&) {
  Json json = {{"version", version_text()},
               {"protocol_min", protocol_version_min},
               {"protocol_max", protocol_version_max},
               {"service", nullptr}};
  if (auto client = connect(c, c.node.empty() ? Whom::here : Whom::anybody))
    if (auto status = client->overview(service_timeout)) json["service"] = status->software();
  if (c.json) {
    print_json(c.out, json);
    return exit_ok;
  }
  c.out << "holdfast " << version_text() << "\n";
  if (json["service"].is_string()) c.out << "service  " << json["service"].get<std::string>() << "\n";
  return exit_ok;
}

namespace {

int show_event_kinds(Context& c) {
  Json all = Json::array();
  Table table({"KIND", "SHOWN", "MEANING"});
  for (const auto& kind : event_kinds()) {
    all.push_back({{"kind", kind.name}, {"internal", kind.internal}, {"help", kind.help}});
    table.row({std::string(kind.name), kind.internal ? "--all" : "yes", std::string(kind.help)});
  }
  c.json ? print_json(c.out, all) : table.print(c.out);
  return exit_ok;
}

}  // namespace

int events(Context& c, const EventsOptions& o) {
  if (o.kinds) return show_event_kinds(c);
  const auto selection = select_events(o.only, !o.no_history);
  if (!selection) return report(c, selection.error(), exit_usage);
  auto client = connect(c, Whom::anybody);
  if (!client) return report_service(c, client.error());
  // In a pipe, each line is an event.
  if (!c.json && line_limit(c.out) != 0)
    if (const auto status = client->overview(service_timeout))
      c.out << in_one_line(core::assess_health(*status).summary)
            << "\nFor changes of the configuration, run: holdfast log\n\n";
  PlainEvents plain([&](uint32_t id) {
    const auto status =
        connect(c, Whom::anybody).and_then([](auto other) { return other.overview(service_timeout); });
    return status && !status->nodes().empty() ? node_name(*status, id) : std::to_string(id);
  });
  const Status read = read_events(*client, *selection, o.follow, [&](const api::Event& event) {
    if (c.json)
      c.out << json_line(event);
    else if (o.all)
      print_event(c.out, event);
    else if (!o.only.empty() || !is_internal_event(event.kind()) || event.dropped() != 0)
      if (const auto shown = plain.rewrite(event)) print_event(c.out, *shown);
    return c.out.flush().good();
  });
  return read ? exit_ok : report_service(c, read.error());
}

}  // namespace holdfast::cli
