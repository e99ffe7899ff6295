#include "core/cluster/read_model.h"

#include <gtest/gtest.h>

#include <random>

#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

class Reads : public testing::Test {
 protected:
  // Applies an update as the core would.
  void update(Edit edit, const std::string& cause = "test") {
    Output::ReplicaWrite write;
    write.update.emplace();
    write.update->set_sequence(++sequence_);
    write.update->set_cause(cause);
    *write.update->mutable_transaction() = edit.done();
    write.news = true;
    model_.apply(write);
  }
  void watch(uint64_t client, const Asker& who, const char* keys) {
    Output::Subscription subscription{client, 1, {}, who};
    if (keys != nullptr) subscription.wanted.add_keys(keys);
    model_.subscribe(std::move(subscription));
  }
  std::string told(uint64_t client) {
    std::string out;
    for (const auto& [to, event] : told_)
      if (to == client) out += event.SerializeAsString() + "\n";
    return out;
  }

  std::vector<std::pair<uint64_t, api::Event>> told_;
  ReadModel model_{
      "n1",
      {[this](uint64_t client, const api::Response& r) { told_.emplace_back(client, r.event()); },
       [](const api::Event&) {}}};
  uint64_t sequence_ = 0;
};

const Asker root{true, "root", {}, false}, pg{false, "pg", {}, false}, other{false, "x", {}, false};

TEST_F(Reads, OldValuesStayProtectedWhenAccessIsRemoved) {
  update(Edit()
             .create("apps/pg")
             .set("apps/pg", access_name, std::vector<std::string>{"user:pg=rw"})
             .set("apps/pg", "Key", "s3cret"));
  watch(1, other, "apps");
  watch(2, other, nullptr);
  watch(3, pg, "apps");
  watch(4, root, "apps");
  update(Edit().set("apps/pg", "Key", "n3w").remove("apps/pg"));
  for (uint64_t client : {1, 2}) {
    EXPECT_EQ(told(client).find("s3cret"), std::string::npos) << client;
    EXPECT_EQ(told(client).find("n3w"), std::string::npos) << client;
  }
  EXPECT_NE(told(3).find("n3w"), std::string::npos);
  EXPECT_NE(told(4).find("n3w"), std::string::npos);
  // The same holds when only the access list is removed.
  update(Edit()
             .create("apps/q")
             .set("apps/q", access_name, std::vector<std::string>{"user:pg=rw"})
             .set("apps/q", "Key", "hidden"));
  update(Edit().unset("apps/q", access_name).set("apps/q", "Key", "open"));
  EXPECT_EQ(told(1).find("hidden"), std::string::npos);
  update(Edit().set("apps/q", "Key", "for all"));
  EXPECT_NE(told(1).find("for all"), std::string::npos);
}

TEST_F(Reads, ASecretOfAResourceThatGoesStaysOne) {
  const std::string key = resource_path("disk"), parameters = parameters_path("disk");
  const Property* secret = nullptr;
  for (const auto& p : all_properties())
    if (p.secret && p.scope == Scope::parameter) secret = &p;
  ASSERT_NE(secret, nullptr);
  update(Edit()
             .create(key)
             .set(key, resource::Type, std::string(secret->type))
             .create(parameters)
             .set(parameters, secret->name, "s3cret"));
  watch(1, other, nullptr);
  watch(2, other, "resources");
  update(Edit().set(parameters, secret->name, "n3w").remove(key));
  for (uint64_t client : {1, 2}) {
    EXPECT_EQ(told(client).find("s3cret"), std::string::npos) << client;
    EXPECT_EQ(told(client).find("n3w"), std::string::npos) << client;
  }
  EXPECT_NE(told(1), "");
}

// The copy equals the core's database after any updates.
TEST_F(Reads, FollowsTheTree) {
  std::mt19937 random(7);
  Tree tree;
  for (int i = 0; i < 500; ++i) {
    const std::string key = "a/" + std::to_string(random() % 20),
                      below = key + "/" + std::to_string(random() % 3);
    Edit edit;
    switch (random() % 4) {
      case 0:
        edit.set(below, "v", std::to_string(i));
        break;
      case 1:
        edit.remove(key);
        break;
      case 2:
        edit.unset(below, "v");
        break;
      default:
        edit.set(key, "n", static_cast<uint64_t>(i)).set(below, "v", "x");
    }
    tree.apply(edit.done(), Sequence{sequence_ + 1});
    update(std::move(edit));
    ASSERT_EQ(model_.tree().digest(), tree.digest()) << i;
  }
  const auto before = model_.snapshot();
  update(Edit().set("a/new", "v", "x"));
  EXPECT_EQ(before.tree->digest(), tree.digest()) << "a snapshot stays as it was";
  EXPECT_TRUE(model_.snapshot().tree->exists("a/new"));
  EXPECT_GT(model_.snapshot().events->size(), before.events->size());
  const Tree* const unread = &model_.tree();
  update(Edit().set("a/new", "v", "y"));
  EXPECT_EQ(model_.snapshot().tree.get(), unread) << "an unread tree is not copied";
}

}  // namespace
}  // namespace holdfast::core
