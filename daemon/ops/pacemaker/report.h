// Records the result of the import for each id of the CIB. A reason never contains the value of a parameter,
// except for the names of storage.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::pacemaker {

enum class Outcome : uint8_t { taken, changed, dropped, refused };
std::string_view to_string(Outcome outcome);

struct ReportItem {
  std::string id;
  std::string kind;  // such as "resource" or "order"
  Outcome outcome = Outcome::dropped;
  bool lossy = false;  // A configured behaviour is gone.
  bool accepted = false;
  std::vector<std::string> reasons;  // sentences
};

class Report {
 public:
  // The partial imports that report an item.
  enum class Audience : uint8_t { its_groups, cluster, all };

  class Entry {
   public:
    Entry(std::string id, std::string kind, Audience audience);

    // Records a part that is in the file. An item without such a part counts as dropped.
    void take(const std::string& reason);
    // Records a difference that the user should know.
    void differ(const std::string& reason);
    // Records a difference that the user must accept.
    void lose(const std::string& reason);
    // Replaces all reasons, for an item that is not needed after all.
    void drop(const std::string& reason);
    // Replaces all reasons. Only another refusal changes the entry afterwards.
    void refuse(const std::string& reason);

    // Assigns the item to the group of a resource.
    void concern(size_t resource) { resources_.insert(resource); }
    const std::set<size_t>& resources() const { return resources_; }
    const std::string& kind() const { return kind_; }
    const std::vector<std::string>& differences() const { return differences_; }
    Audience audience() const { return audience_; }
    void set_audience(Audience audience) { audience_ = audience; }
    bool is_refused() const { return refused_; }
    ReportItem item() const;

   private:
    void add(const std::string& reason, std::vector<std::string>* list);

    std::string id_, kind_;
    Audience audience_;
    std::vector<std::string> taken_, differences_;
    std::set<std::string> known_reasons_;
    std::set<size_t> resources_;
    bool lossy_ = false, refused_ = false;
  };

  // Returns the entry of `id`, and creates it if necessary. The reference stays valid.
  Entry& add(const std::string& id, const std::string& kind, Audience audience = Audience::its_groups);
  // Returns null for an unknown id.
  Entry* find(const std::string& id);
  // In the order of creation.
  const std::vector<Entry*>& entries() const { return order_; }

 private:
  std::map<std::string, Entry> entries_;
  std::vector<Entry*> order_;
};

}  // namespace holdfast::pacemaker
