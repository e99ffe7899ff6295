// Compares the resources that Pacemaker and Holdfast stop when one resource cannot run on any node.
#include "model/properties/fields.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

bool is_storage_layer(const Resource& resource) {
  return resource.storage.provides || resource.settings.type() == core::filesystem::type_name;
}

// Such a resource only leads clients to the services of its group.
bool is_network_path(const Resource& resource) {
  return is_in(resource.agent,
               core::Names{"IPaddr", "IPaddr2", "IPv6addr", "IPsrcaddr", "Route", "SendArp", "portblock",
                           "azure-lb", "awsvip", "awseip", "aws-vpc-move-ip", "gcp-ilb", "gcp-vpc-move-vip"});
}

class FailureComparison {
 public:
  explicit FailureComparison(Translation& translation)
      : t_(translation), pacemaker_(t_.resources.size()), holdfast_(t_.resources.size() + t_.groups.size()) {
    for (const Link& link : t_.links)
      if (link.stops_dependent()) pacemaker_[link.provider].emplace(link.dependent, link.entry);
    for (size_t i = 0; i < t_.resources.size(); ++i) {
      const Resource& resource = t_.resources[i];
      for (const size_t below : resource.storage_below) pacemaker_[below].emplace(i, resource.entry);
      // An instance of a cloned group stops as a whole.
      if (resource.clone != nullptr && resource.predecessor)
        pacemaker_[i].emplace(*resource.predecessor, resource.clone);
      for (const size_t provider : resource.providers) holdfast_[provider].emplace(i, nullptr);
      holdfast_[whole(resource.group)].emplace(i, nullptr);
    }
    for (size_t group = 0; group < t_.groups.size(); ++group)
      for (const size_t other : t_.groups[group].required_by)
        holdfast_[whole(group)].emplace(whole(other), nullptr);
  }

  void compare(size_t index) {
    const Resource& failed = t_.resources[index];
    if (!is_compared(index)) return;
    if (steps_ > Cib::steps_max)
      return t_.report.add("failures", "comparison", Report::Audience::all)
          .lose("The CIB is too large to compare the effects of all failures.");
    std::vector<size_t> first{is_storage_layer(failed) ? whole(failed.group) : index};
    for (const size_t group : t_.groups[failed.group].required_by) first.push_back(whole(group));
    const Stopped ours = stopped_by(holdfast_, first, {});
    for (const auto& [i, cause] : stopped_by(pacemaker_, {index}, &ours))
      if (is_service(i) && !ours.contains(i) && reported_.insert(cause).second)
        cause->lose(fmt::format("Resource {} keeps running if {} cannot run on any node.",
                                t_.resources[i].name, failed.name));
    const Stopped theirs = stopped_by(pacemaker_, {index}, {});
    for (const auto& [i, cause] : ours)
      if (is_service(i) && !theirs.contains(i) &&
          !(is_storage_layer(failed) && is_network_path(t_.resources[i])))
        return failed.entry->lose(fmt::format(
            "If this resource cannot run on any node, Holdfast also stops {}, which Pacemaker keeps running.",
            t_.resources[i].name));
  }

 private:
  using Stopped = std::map<size_t, Entry*>;  // with the constraint that stops each resource

  // The vertex that stands for the stop of a whole group.
  size_t whole(size_t group) const { return t_.resources.size() + group; }
  bool is_compared(size_t i) const {
    return i < t_.resources.size() && t_.resources[i].is_imported() && !t_.resources[i].id.empty() &&
           !t_.resources[i].is_disabled;
  }
  bool is_service(size_t i) const { return is_compared(i) && !is_storage_layer(t_.resources[i]); }

  // With `within`, the search ends at the first services outside that set.
  Stopped stopped_by(const std::vector<Stopped>& edges, std::vector<size_t> open, const Stopped* within) {
    Stopped found;
    for (const size_t i : open) found.emplace(i, nullptr);
    for (size_t next = 0; next < open.size(); ++next) {
      steps_ += 1 + edges[open[next]].size();
      for (const auto& [i, cause] : edges[open[next]])
        if (found.emplace(i, cause).second && (within == nullptr || within->contains(i) || !is_service(i)))
          open.push_back(i);
    }
    return found;
  }

  Translation& t_;
  std::vector<Stopped> pacemaker_, holdfast_;  // the vertices that each vertex stops directly
  std::set<const Entry*> reported_;
  size_t steps_ = 0;
};

}  // namespace

void compare_failures(Translation& t) {
  FailureComparison comparison(t);
  for (size_t i = 0; i < t.resources.size(); ++i) comparison.compare(i);
}

std::vector<std::string> general_differences() {
  return {"Without migration-threshold, Holdfast restarts a resource 3 times, and then moves its group.",
          "A failed start counts as one restart, and does not move the group at once.",
          "A group that has used up its failovers is Failed, and is retried after a pause.",
          "A group with a failed member also moves to a node that it only prefers to avoid.",
          "Storage that cannot run on any node also stops the addresses and other storage of its group.",
          "After a failed stop, Holdfast kills the processes. It fences the node only if that does not help.",
          "A group returns to a preferred node after a minute, not at once.",
          "When the owner fails, the group takes the next node in PreferredOwners.",
          "A priority becomes High if it is positive, and Low if it is negative."};
}

}  // namespace holdfast::pacemaker
