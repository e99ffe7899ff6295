// Updates as applications make them, for `./run bench updates`: N clients, each with one transaction under
// way.
//   update_load SOCKET CLIENTS SECONDS BYTES     prints {"updates", "per_second", "p50_us", "p99_us"}
//   update_load SOCKET keys COUNT BYTES          makes so many keys, as fast as it can
//   update_load lun URL WRITES                   durable writes of 4 KiB to a LUN of its own: what an update
//   costs at least
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <thread>
#include <vector>

#include "holdfast/client.h"
#include "iscsi/scsi/lun.h"

using namespace holdfast;
using Clock = std::chrono::steady_clock;

namespace {

constexpr Duration limit = Duration::seconds(20);

[[noreturn]] void end(const Error& error) {
  fprintf(stderr, "update_load: %s\n", error.text().c_str());
  exit(1);
}

tree::Transaction set(const std::string& key, uint64_t number, size_t bytes) {
  tree::Transaction t;
  auto* change = t.add_changes();
  change->set_kind(tree::Change::SET_VALUE);
  change->set_key(key);
  change->set_name(
      number % 2 ? "Odd" : "Even");  // whoever finds two that do not follow each other sees no one moment
  std::string text = std::to_string(number);
  text.resize(std::max(bytes, text.size()), '.');
  change->mutable_value()->set_text(text);
  return t;
}

void print(const char* what, std::vector<int64_t> us, double seconds) {
  std::sort(us.begin(), us.end());
  if (us.empty()) us.push_back(0);
  printf("{\"%s\": %zu, \"per_second\": %.0f, \"p50_us\": %lld, \"p99_us\": %lld}\n", what, us.size(),
         static_cast<double>(us.size()) / seconds, static_cast<long long>(us[us.size() / 2]),
         static_cast<long long>(us[us.size() * 99 / 100]));
}

int64_t since(Clock::time_point begun) {
  return std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - begun).count();
}

void write_lun(const std::string& url, int writes) {
  auto attachment = scsi::Attachment::parse(url);
  if (!attachment) end(attachment.error());
  attachment->initiator_name = "iqn.2026-11.org.holdfast.test:load";
  auto lun = scsi::make_lun(*attachment);
  if (auto opened = lun->open(limit); !opened) end(opened.error());
  const std::string block(4096, 'x');
  std::vector<int64_t> us;
  const auto all = Clock::now();
  for (int i = 0; i < writes; ++i) {
    const auto begun = Clock::now();
    if (auto done =
            lun->write(uint64_t{4096} * static_cast<uint64_t>(i % 1000), block.data(), block.size(), limit);
        !done)
      end(done.error());
    us.push_back(since(begun));
  }
  print("writes", std::move(us), static_cast<double>(since(all)) / 1e6);
}

void make_keys(const std::string& socket, uint64_t count, size_t bytes) {
  auto client = client::Client::connect(socket, limit, "update_load");
  if (!client) end(client.error());
  for (uint64_t done = 0; done < count;) {
    tree::Transaction t;
    for (int i = 0; i < 2000 && done < count; ++i, ++done)
      t.MergeFrom(set("apps/load/" + std::to_string(done), done, bytes));
    if (auto answer = client->transact(t, "keys", limit); !answer) end(answer.error());
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 4 && std::string(argv[1]) == "lun") {
    write_lun(argv[2], atoi(argv[3]));
    return 0;
  }
  if (argc != 5) return 2;
  const std::string socket = argv[1];
  if (std::string(argv[2]) == "keys") {
    make_keys(socket, strtoull(argv[3], nullptr, 10), strtoull(argv[4], nullptr, 10));
    return 0;
  }
  const int clients = atoi(argv[2]);
  const auto until = Clock::now() + std::chrono::seconds(atoi(argv[3]));
  const size_t bytes = strtoull(argv[4], nullptr, 10);
  std::vector<std::vector<int64_t>> us(static_cast<size_t>(clients));
  std::vector<std::thread> threads;
  const auto all = Clock::now();
  for (int i = 0; i < clients; ++i)
    threads.emplace_back([&, i] {
      auto client = client::Client::connect(socket, limit, "update_load");
      if (!client) end(client.error());
      for (uint64_t number = 0; Clock::now() < until; ++number) {
        const auto begun = Clock::now();
        if (auto answer =
                client->transact(set("apps/load/" + std::to_string(i), number, bytes), "load", limit);
            !answer)
          end(answer.error());
        us[static_cast<size_t>(i)].push_back(since(begun));
      }
    });
  for (auto& thread : threads) thread.join();
  std::vector<int64_t> together;
  for (const auto& one : us) together.insert(together.end(), one.begin(), one.end());
  print("updates", std::move(together), static_cast<double>(since(all)) / 1e6);
}
