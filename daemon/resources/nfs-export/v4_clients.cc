#include "resources/nfs-export/v4_clients.h"

#include <fcntl.h>
#include <sched.h>
#include <sqlite3.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <functional>
#include <memory>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/strings.h"

namespace holdfast::nfs {
namespace {

constexpr const char* scope_file = "/run/holdfast/nfs-scope";
constexpr Duration command_timeout = Duration::seconds(10);

bool is_hex(const std::string& text, size_t bytes_max) {
  return text.size() % 2 == 0 && text.size() <= 2 * bytes_max &&
         text.find_first_not_of("0123456789ABCDEF") == std::string::npos;
}

// The database that nfsdcld(8) describes, inside one transaction. Each start of the server begins an epoch,
// which has a table of clients.
class ClientDatabase {
 public:
  using Row = std::function<void(const char* const* columns)>;

  Status open(const std::string& directory, bool writable) {
    constexpr int busy_timeout_ms = 2000;
    path_ = directory + "/main.sqlite";
    sqlite3* handle = nullptr;
    const int opened = sqlite3_open_v2(path_.c_str(), &handle,
                                       writable ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY, nullptr);
    handle_.reset(handle);
    if (opened != SQLITE_OK) return error();
    sqlite3_busy_timeout(handle, busy_timeout_ms);
    RETURN_IF_ERROR(run(writable ? "BEGIN IMMEDIATE" : "BEGIN"));
    return run("SELECT ifnull(current, 0), ifnull(recovery, 0) FROM grace",
               [this](const char* const* columns) {
                 current = to_number<uint64_t>(columns[0]).value_or(0);
                 recovery = to_number<uint64_t>(columns[1]).value_or(0);
               });
  }

  Status run(const std::string& sql, Row row = {}) {
    const auto call = [](void* function, int, char** columns, char**) {
      (*static_cast<Row*>(function))(columns);
      return 0;
    };
    if (sqlite3_exec(handle_.get(), sql.c_str(), row ? +call : nullptr, &row, nullptr) == SQLITE_OK)
      return {};
    return error();
  }

  static std::string table(uint64_t epoch) { return fmt::format("\"rec-{:016x}\"", epoch); }

  uint64_t current = 0;
  uint64_t recovery = 0;  // The epoch whose clients may reclaim, or 0 after the grace period.

 private:
  std::unexpected<Error> error() const {
    return fail(ErrorCode::io, fmt::format("Cannot use the database of nfsdcld, {}: {}", path_,
                                           sqlite3_errmsg(handle_.get())));
  }

  std::string path_;
  std::unique_ptr<sqlite3, decltype(&sqlite3_close)> handle_{nullptr, sqlite3_close};
};

bool has_inotify_instance(pid_t pid) {
  std::error_code error;
  for (std::filesystem::directory_iterator file(fmt::format("/proc/{}/fd", pid), error), end;
       !error && file != end; file.increment(error))
    if (std::error_code closed; std::filesystem::read_symlink(file->path(), closed) == "anon_inode:inotify")
      return true;
  return false;
}

}  // namespace

bool is_v4_client(const std::string& id, const std::string& principal) {
  constexpr size_t id_max = 1024, hash_max = 64;
  return !id.empty() && is_hex(id, id_max) && is_hex(principal, hash_max);
}

bool is_server_scope(const std::string& text) {
  constexpr size_t host_name_max = 64;
  return !text.empty() && text.size() <= host_name_max && is_alphanumeric(text, "._-");
}

bool is_nfsdcld_ready() {
  // As the last step of its start, nfsdcld sets up inotify to watch for the kernel's pipe.
  return std::ranges::any_of(all_processes(), [](pid_t pid) {
    const auto process = read_process(pid);
    return process && process->command == "nfsdcld" && has_inotify_instance(pid);
  });
}

std::string client_database_directory() {
  const auto configured = run_program({"nfsconf", "--get", "nfsdcld", "storagedir"}, command_timeout);
  const std::string directory = configured && configured->exit_code == 0 ? trim(configured->output) : "";
  return directory.starts_with('/') ? directory : "/var/lib/nfs/nfsdcld";
}

Result<V4Clients> read_v4_clients(const std::string& directory) {
  ClientDatabase database;
  RETURN_IF_ERROR(database.open(directory, false));
  V4Clients clients;
  const auto add = [&](const char* const* columns) { clients.emplace(columns[0], columns[1]); };
  for (const uint64_t epoch : {database.current, database.recovery})
    if (epoch != 0)
      RETURN_IF_ERROR(
          database.run("SELECT hex(id), hex(princhash) FROM " + ClientDatabase::table(epoch), add));
  return clients;
}

Status write_v4_clients(const std::string& directory, const V4Clients& clients) {
  ClientDatabase database;
  RETURN_IF_ERROR(database.open(directory, true));
  // After an unfinished grace period, nfsdcld keeps the recovery epoch.
  const std::string table =
      ClientDatabase::table(database.recovery != 0 ? database.recovery : database.current);
  std::string sql = fmt::format("DELETE FROM {};", table);
  for (const auto& [id, principal] : clients)
    if (is_v4_client(id, principal))
      sql += fmt::format("INSERT INTO {} (id, princhash) VALUES (x'{}', {});", table, id,
                         principal.empty() ? "NULL" : "x'" + principal + "'");
  return database.run(sql + "COMMIT");
}

std::string server_scope() {
  return trim(read_file(scope_file).value_or(read_file("/proc/sys/kernel/hostname").value_or("")));
}

Status set_server_scope(const std::string& scope) {
  std::error_code ignored;  // replace_file() reports a missing directory
  std::filesystem::create_directories(std::filesystem::path(scope_file).parent_path(), ignored);
  RETURN_IF_ERROR(replace_file(scope_file, scope + "\n", 0644));
  // The kernel takes the host name of each process that sets the number of threads.
  constexpr const char* threads_file = "/proc/fs/nfsd/threads";
  HOLDFAST_TRY(const std::string threads, read_file(threads_file));
  const auto set_threads = [&] {
    if (unshare(CLONE_NEWUTS) != 0 || sethostname(scope.data(), scope.size()) != 0) return errno;
    const int file = ::open(threads_file, O_WRONLY | O_CLOEXEC);
    return file >= 0 && write(file, threads.data(), threads.size()) >= 0 ? 0 : errno;
  };
  HOLDFAST_TRY(const int error, run_in_helper(set_threads, command_timeout, "setting the NFS server scope"));
  return error == 0 ? Status() : fail(ErrorCode::io, "Cannot set the scope of the NFS server", error);
}

}  // namespace holdfast::nfs
