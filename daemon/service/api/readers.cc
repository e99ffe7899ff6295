#include "service/api/readers.h"

#include <chrono>
#include <utility>

#include "base/io/file_io.h"
#include "journal/journal.h"
#include "model/configuration/backup.h"
#include "storage/files/resource_files.h"

namespace holdfast {

struct Readers::Model {
  core::ReadModel reads;
  std::shared_ptr<Replica> replica;
  Sequence sequence;
  uint64_t epoch = 0;
};

Readers::Readers(asio::io_context& io, const std::string& node, std::shared_ptr<Replica> replica, Send send)
    : results_(io),
      send_(std::move(send)),
      administrators_(std::make_shared<ThreadPool>("answers-admin", ThreadPool::Options{.threads = 2})),
      others_(std::make_shared<ThreadPool>("answers", ThreadPool::Options{.threads = 3})) {
  const auto tell = [results = results_, send = send_](uint64_t client, const api::Response& response) {
    results.post([send, client, bytes = response.SerializeAsString()] { send(client, bytes, true); });
  };
  model_ = std::make_shared<Model>(
      Model{core::ReadModel(node, {tell, [](const api::Event& event) { log_event(event); }}),
            std::move(replica),
            {}});
}

Readers::~Readers() {
  results_.close();
  lane_.post([model = std::exchange(model_, nullptr)] {});
  lane_.drain(Duration::seconds(2));
}

void Readers::set_aside(std::shared_ptr<const disk::Checkpoint> replica, disk::Backup header,
                        std::string directory) {
  lane_.post([replica = std::move(replica), backup = std::move(header),
              directory = std::move(directory)]() mutable {
    // The cluster may also have lost versions of checkpointed files that this node has stored.
    if (const Status forgotten = remove_tree(file_records_dir(directory)); !forgotten)
      log(Priority::error, forgotten.error().text());
    *backup.mutable_state() = *replica;
    const std::string path = directory + "/replica-" + std::to_string(backup.wall_time_ms()) + ".backup";
    if (const Status saved = replace_file(path, core::encode_backup(backup), 0600))
      log(Priority::warning, fmt::format("The cluster database replaces the replica of this node. Saved the "
                                         "replica as {}. No action is needed unless a change is missing",
                                         path));
    else
      log(Priority::error, fmt::format("Cannot save the previous replica of this node: {}. Check the free "
                                       "space with: df -h /var/lib/holdfast",
                                       saved.error().text()));
  });
}

void Readers::replace(core::Tree tree, Sequence sequence, uint64_t epoch, uint64_t wall_ms) {
  lane_.post([model = model_, tree = std::move(tree), sequence, epoch, wall_ms]() mutable {
    model->replica->write_all(tree, sequence, epoch, wall_ms);
    model->reads.replace(std::move(tree));
    model->sequence = sequence;
    model->epoch = epoch;
  });
}

void Readers::apply(core::Output::ReplicaWrite write) {
  lane_.post([model = model_, write = std::move(write)] {
    // A tree that came as a whole has the updates that followed in the same step.
    if (Sequence{write.update->sequence()} <= model->sequence) return;
    model->sequence = Sequence{write.update->sequence()};
    model->epoch = write.update->epoch();
    const auto notices = model->reads.apply(write);
    model->replica->write(model->reads.tree(), *write.update, notices);
  });
}

void Readers::write_all(uint64_t wall_ms) {
  lane_.post([model = model_, wall_ms] {
    model->replica->write_all(model->reads.tree(), model->sequence, model->epoch, wall_ms);
  });
}

void Readers::publish(api::Event event) {
  lane_.post([model = model_, event = std::move(event)] { model->reads.publish(event); });
}

void Readers::subscribe(core::Output::Subscription subscription) {
  lane_.post(
      [model = model_, subscription = std::move(subscription)] { model->reads.subscribe(subscription); });
}

void Readers::closed(uint64_t client) {
  lane_.post([model = model_, client] { model->reads.unsubscribe(client); });
}

void Readers::look(std::function<void(std::shared_ptr<const core::Tree>)> look) {
  lane_.post([model = model_, look = std::move(look)] { look(model->reads.snapshot().tree); });
}

void Readers::ask(core::Output::Question question) {
  const bool administrator = question.asker.administrator;
  // Administrators are told apart by their connections: two of them may both be root.
  const std::string whom = administrator ? std::to_string(question.client) : question.asker.user;
  lane_.post([model = model_, pool = administrator ? administrators_ : others_, whom, results = results_,
              send = send_, question = std::move(question)] {
    pool->post(whom, [now = model->reads.snapshot(), results, send, question] {
      results.post([send, client = question.client,
                    bytes = question.answer(*now.tree, *now.events).SerializeAsString()]() mutable {
        send(client, std::move(bytes), false);
      });
    });
  });
}

void Readers::plan(core::Output::Planning planning, std::function<void(core::Planned)> done) {
  lane_.post([model = model_, pool = administrators_, results = results_, planning = std::move(planning),
              done = std::move(done)] {
    pool->post("plans", [tree = model->reads.snapshot().tree, results, planning, done] {
      results.post([done, planned = planning(*tree)] { done(planned); });
    });
  });
}

}  // namespace holdfast
