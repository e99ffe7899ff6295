#include "storage/files/file_keeper.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/fs.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <fstream>
#include <mutex>

#include "storage/files/file_archive.h"
#include "storage/files/file_flags.h"
#include "storage/files/file_restore.h"
#include "storage/files/file_seal.h"
#include "storage/files/saved_files.h"

namespace holdfast {
namespace {

namespace fs = std::filesystem;

bool is_immutable(const fs::path& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return false;
  int flags = 0;
  const bool has_flags = ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0;
  close(fd);
  return has_flags && (flags & FS_IMMUTABLE_FL) != 0;
}

void write(const fs::path& path, const std::string& text) {
  std::ofstream(path, std::ios::binary) << text;
}
std::string read(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

class Files : public testing::Test {
 protected:
  void SetUp() override {
    std::string name = std::string(folder) + "/holdfast-files-XXXXXX";
    ASSERT_TRUE(mkdtemp(name.data()));
    root = name;
    fs::create_directories(root / "conf/deep");
    write(root / "conf/a", "one");
    write(root / "conf/deep/b", std::string(300'000, 'b'));
    fs::create_symlink("a", root / "conf/link");
    write(root / "single", "alone");
    ASSERT_EQ(chmod((root / "single").c_str(), 0640), 0);
    ASSERT_EQ(chown((root / "single").c_str(), 33, 33), 0);
    paths = {root / "conf", root / "single", root / "absent"};
  }
  void TearDown() override { fs::remove_all(root); }
  // `stored`: the present files are in a stored version.
  Result<std::string> unpack_files(const std::string& archive, const std::vector<std::string>& roots,
                                   bool stored = false) {
    return restore_files(archive, roots,
                         {root, "app", stored ? *digests_of(pack_files(roots)->data) : FileDigests{}, {}});
  }
  std::string saved(const fs::path& path) {
    return read(saved_files_dir(root) + "/" + list_saved_files(root)->at(0) + path.string());
  }
  const char* folder = "/tmp";
  fs::path root;
  std::vector<std::string> paths;
};
// Where making files durable takes no time.
class FilesInMemory : public Files {
 protected:
  FilesInMemory() { folder = "/dev/shm"; }
};

TEST_F(Files, ComeBackWithAllThatTheyHad) {
  const bool attributes = setxattr((root / "single").c_str(), "user.note", "x", 1, 0) == 0;
  auto packed = pack_files(paths);
  ASSERT_TRUE(packed) << packed.error().text();
  EXPECT_EQ(packed->files, 6u);
  EXPECT_EQ(pack_files(paths)->data, packed->data) << "the same state gives the same bytes";
  fs::remove_all(root / "conf");
  fs::remove(root / "single");
  auto restored = unpack_files(packed->data, paths);
  ASSERT_TRUE(restored) << restored.error().text();
  EXPECT_EQ(*restored, "");
  EXPECT_EQ(read(root / "conf/deep/b").size(), 300'000u);
  EXPECT_EQ(fs::read_symlink(root / "conf/link"), "a");
  struct stat s {};
  ASSERT_EQ(stat((root / "single").c_str(), &s), 0);
  EXPECT_EQ(s.st_mode & 0777, 0640u);
  EXPECT_EQ(s.st_uid, 33u);
  char value = 0;
  if (attributes) {
    EXPECT_EQ(getxattr((root / "single").c_str(), "user.note", &value, 1), 1);
  }
  EXPECT_EQ(pack_files(paths)->data, packed->data);
}

TEST_F(Files, WhatNobodyMayChangeIsRestored) {
  // As `chattr +i` does it.
  set_flags_of_file(root / "single", FS_IMMUTABLE_FL);
  set_flags_of_file(root / "conf", FS_IMMUTABLE_FL);
  if (!is_immutable(root / "single")) GTEST_SKIP() << "/tmp knows no such files";
  auto packed = pack_files(paths);
  ASSERT_TRUE(packed) << packed.error().text();
  const auto take_off = [&] {
    for (const char* name : {"conf", "single"}) unlock_file(root / name);
  };
  for (const bool there : {true, false}) {
    if (!there) {
      take_off();
      fs::remove_all(root / "conf");
      fs::remove(root / "single");
    }
    auto restored = unpack_files(packed->data, paths, there);
    EXPECT_TRUE(restored) << restored.error().text();
    EXPECT_EQ(read(root / "single"), "alone");
    for (const char* name : {"conf", "single"}) EXPECT_TRUE(is_immutable(root / name)) << name;
  }
  take_off();
}

TEST_F(Files, NothingIsRestoredBehindALinkOfSomebodyElse) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root to give folders away";
  fs::create_directories(root / "users/conf");
  write(root / "users/conf/rc", "harmless");
  fs::create_directories(root / "etc");
  ASSERT_EQ(chown((root / "users").c_str(), 65534, 65534), 0);
  paths = {root / "users/conf/rc"};
  auto packed = pack_files(paths);
  ASSERT_TRUE(packed) << packed.error().text();
  fs::remove_all(root / "users/conf");
  fs::create_directory_symlink(root / "etc", root / "users/conf");
  auto restored = unpack_files(packed->data, paths);
  ASSERT_FALSE(restored);
  EXPECT_EQ(restored.error().code, ErrorCode::permission) << restored.error().text();
  EXPECT_TRUE(fs::is_empty(root / "etc"));
  write(root / "etc/rc", "secret");
  EXPECT_FALSE(pack_files(paths)) << "nor is anything read there";
  // Links of root are how systems are set up.
  fs::create_directory_symlink("etc", root / "own");
  write(root / "etc/rc", "of the system");
  paths = {root / "own/rc"};
  packed = pack_files(paths);
  ASSERT_TRUE(packed) << packed.error().text();
  write(root / "etc/rc", "changed");
  restored = unpack_files(packed->data, paths, true);
  ASSERT_TRUE(restored) << restored.error().text();
  EXPECT_EQ(read(root / "etc/rc"), "of the system");
}

TEST_F(Files, AnArchiveTellsWhatItHolds) {
  auto packed = pack_files(paths);
  ASSERT_TRUE(packed);
  const auto files = read_archive(packed->data);
  ASSERT_TRUE(files) << files.error().text();
  ASSERT_EQ(files->size(), 6u);
  const auto at = [&](const char* name) -> const ArchivedFile& {
    return *std::find_if(files->begin(), files->end(), [&](const auto& f) { return f.path == root / name; });
  };
  EXPECT_EQ(at("conf").kind, ArchivedFile::Kind::folder);
  EXPECT_EQ(at("conf/link").kind, ArchivedFile::Kind::link);
  EXPECT_EQ(at("conf/link").content, "a");
  EXPECT_EQ(at("conf/deep/b").size_bytes, 300'000u);
  const auto& single = at("single");
  EXPECT_EQ(single.content, "alone");
  EXPECT_EQ(single.mode, 0640u);
  EXPECT_EQ(single.access, "") << "the mode says all of it";
  EXPECT_EQ(single.owner, "www-data") << "number 33 everywhere on Debian";
  EXPECT_GT(single.modified_unix, 1'000'000'000u);
  for (size_t size : std::vector<size_t>{0, 10, packed->data.size() / 2, packed->data.size() - 1}) {
    const auto torn = read_archive(packed->data.substr(0, size));
    ASSERT_FALSE(torn) << size;
    EXPECT_EQ(torn.error().code, ErrorCode::corrupt) << size;
  }
}

TEST_F(Files, WhatWasChangedOfflineIsSaved) {
  auto packed = pack_files(paths);
  ASSERT_TRUE(packed);
  write(root / "conf/a", "edited");
  write(root / "conf/new", "made");
  auto restored = unpack_files(packed->data, paths);
  ASSERT_TRUE(restored);
  EXPECT_NE(restored->find("2 files"), std::string::npos) << *restored;
  EXPECT_EQ(read(root / "conf/a"), "one");
  EXPECT_EQ(saved(root / "conf/a"), "edited");
  EXPECT_EQ(saved(root / "conf/new"), "made");
  EXPECT_EQ(pack_files(paths)->data, packed->data);
}

TEST_F(Files, AnOlderVersionThatNobodyTouchedIsNotKept) {
  auto older = pack_files(paths);
  write(root / "conf/a", "newer");
  fs::remove(root / "conf/link");
  auto newer = pack_files(paths);
  ASSERT_TRUE(older && newer && unpack_files(older->data, paths, true));
  auto restored = unpack_files(newer->data, paths, true);
  ASSERT_TRUE(restored);
  EXPECT_EQ(*restored, "");
  EXPECT_EQ(read(root / "conf/a"), "newer");
  EXPECT_TRUE(list_saved_files(root)->empty());
  EXPECT_FALSE(fs::is_symlink(root / "conf/link"));
}

// Runs `work` in a process that is killed before its system call number `calls`. False: it had fewer.
bool killed_before(int calls, const std::function<void()>& work) {
  const pid_t child = fork();
  if (child == 0) {
    ptrace(PTRACE_TRACEME, 0, nullptr, nullptr);
    raise(SIGSTOP);
    work();
    _exit(0);
  }
  int status = 0;
  waitpid(child, &status, 0);
  for (int stops = 0; stops < 2 * calls - 1 && !WIFEXITED(status); ++stops) {  // before and after each call
    ptrace(PTRACE_SYSCALL, child, nullptr, nullptr);
    waitpid(child, &status, 0);
  }
  if (WIFEXITED(status)) return false;
  kill(child, SIGKILL);
  waitpid(child, &status, 0);
  return true;
}

TEST_F(FilesInMemory, ARestoreThatIsKilledAnywhereLeavesWholeFiles) {
  const std::string before(300'000, 'b'), after(200'000, 'c');
  const auto older = pack_files(paths);
  write(root / "conf/deep/b", after);
  write(root / "single", "two");
  const auto newer = pack_files(paths);
  ASSERT_TRUE(older && newer);
  const RestoreOptions options{root, "app", *digests_of(older->data), {}};
  int deaths = 0;
  for (bool alive = true; alive; deaths += alive) {
    ASSERT_TRUE(unpack_files(older->data, paths, true));
    alive = killed_before(deaths + 1, [&] { (void)restore_files(newer->data, paths, options); });
    const std::string large = read(root / "conf/deep/b"), small = read(root / "single");
    ASSERT_TRUE(large == before || large == after)
        << "after " << deaths << " calls: " << large.size() << " bytes";
    ASSERT_TRUE(small == "alone" || small == "two") << "after " << deaths << " calls: " << small;
    // The next start begins anew.
    ASSERT_TRUE(unpack_files(newer->data, paths, true));
    ASSERT_EQ(pack_files(paths)->data, newer->data) << "after " << deaths << " calls";
  }
  EXPECT_GT(deaths, 50);
}

TEST_F(Files, AnArchiveDoesNotDecideWhereItIsUnpacked) {
  auto packed = pack_files(paths);
  ASSERT_TRUE(packed);
  write(root / "conf/a", "newer");
  write(root / "single", "newer");
  ASSERT_TRUE(unpack_files(packed->data, {root / "single"}));
  EXPECT_EQ(read(root / "single"), "alone");
  EXPECT_EQ(read(root / "conf/a"), "newer") << "it does not follow any more";
  std::string torn = packed->data.substr(0, packed->data.size() / 2);
  EXPECT_FALSE(unpack_files(torn, paths));
}

// What the keeper says, one after the other.
template <typename T>
class Said {
 public:
  void operator()(T said) {
    std::lock_guard lock(mutex_);
    all_.push_back(std::move(said));
    changed_.notify_all();
  }
  T next() {
    std::unique_lock lock(mutex_);
    EXPECT_TRUE(changed_.wait_for(lock, std::chrono::seconds(60), [&] { return !all_.empty(); }));
    if (all_.empty()) return {};
    T out = std::move(all_.front());
    all_.pop_front();
    return out;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<T> all_;
};

TEST_F(Files, ChangesAreNoticed) {
  Said<core::FilesCaptured> captures;
  FileKeeper keeper(
      root, root / "tls", [&](core::FilesCaptured captured) { captures(std::move(captured)); },
      [](const core::FilesRestored&) {});
  const auto next = [&] { return captures.next(); };
  keeper.execute({core::FileOrder::Kind::watch, "app", 1, paths, ""});
  const auto first = next();
  EXPECT_EQ(first.error, "");
  EXPECT_FALSE(first.data.empty());
  write(root / "conf/deep/b", "changed");
  EXPECT_NE(next().data, first.data);
  // Exchanged, as careful programs do.
  write(root / "fresh", "exchanged");
  fs::rename(root / "fresh", root / "single");
  const auto last_change = next();
  keeper.execute({core::FileOrder::Kind::end, "app", 2, paths, ""});
  const auto end = next();
  EXPECT_TRUE(end.last);
  EXPECT_TRUE(end.data.empty()) << "nothing has changed since";
  fs::remove_all(root / "conf");
  ASSERT_TRUE(unpack_files(last_change.data, paths));
  EXPECT_EQ(read(root / "conf/deep/b"), "changed");
  EXPECT_EQ(read(root / "single"), "exchanged");
}

TEST_F(Files, AreSealedWithTheKeyThatTheClusterHas) {
  Said<core::FilesCaptured> captures;
  Said<core::FilesRestored> restores;
  const fs::path tls = root / "tls", key_file = tls / checkpoint_key_file;
  fs::create_directories(tls);
  FileKeeper keeper(
      root, tls, [&](core::FilesCaptured captured) { captures(std::move(captured)); },
      [&](core::FilesRestored restored) { restores(std::move(restored)); });
  const auto captured = [&] {
    keeper.execute({core::FileOrder::Kind::end, "app", 1, paths, ""});
    return captures.next();
  };
  const auto restored = [&](const std::string& data) {
    keeper.execute({core::FileOrder::Kind::restore, "app", 2, paths, data});
    return restores.next();
  };
  const std::string plain = captured().data, archive = pack_files(paths)->data;
  EXPECT_EQ(plain, archive) << "this cluster has no key yet";

  const std::string old_key = pki::make_box_key(), new_key = pki::make_box_key();
  write(key_file, old_key);
  const std::string sealed = captured().data;
  EXPECT_EQ(*pki::BoxKeys::parse(old_key)->open(sealed), archive) << "a new key seals what has not changed";
  EXPECT_EQ(captured().data, "") << "once";

  // Half written: the key of before counts, and that is told once.
  write(key_file, new_key.substr(0, 20));
  write(root / "single", "changed");
  auto change = captured();
  EXPECT_NE(change.error.find("line 1 is not a key"), std::string::npos) << change.error;
  EXPECT_EQ(pki::box_key_name(change.data), pki::box_key_name(sealed));
  write(root / "single", "changed again");
  change = captured();
  EXPECT_EQ(change.error, "");
  EXPECT_EQ(pki::box_key_name(change.data), pki::box_key_name(sealed));

  // Without the right key nothing is touched.
  write(key_file, new_key);
  EXPECT_EQ(pki::box_key_name(captured().data), pki::BoxKeys::parse(new_key)->name());
  const auto refused = restored(sealed);
  EXPECT_NE(refused.error.find("encrypted with key " + pki::box_key_name(sealed)), std::string::npos)
      << refused.error;
  EXPECT_NE(refused.error.find("scp -p NODE:" + key_file.string()), std::string::npos) << refused.error;
  EXPECT_EQ(read(root / "single"), "changed again");

  write(key_file, new_key + old_key);
  EXPECT_EQ(restored(sealed).error, "");
  EXPECT_EQ(read(root / "single"), "alone");
  write(root / "single", "more");
  EXPECT_NE(captured().data, "");
  EXPECT_EQ(restored(plain).error, "") << "from before the cluster had a key";
  EXPECT_EQ(read(root / "single"), "alone");
}

TEST_F(Files, NothingIsLeftOpenWhenTheKeyCannotBeRead) {
  const fs::path tls = root / "tls";
  fs::create_directories(tls);
  write(tls / checkpoint_key_file, "");
  FileSeal seal(tls);
  EXPECT_FALSE(seal.refresh());
  EXPECT_FALSE(seal.seal("x"));
  EXPECT_FALSE(seal.text());
  write(tls / checkpoint_key_file, pki::make_box_key());
  EXPECT_TRUE(seal.refresh());
  EXPECT_TRUE(pki::is_box(*seal.seal("x")));
  fs::remove(tls / checkpoint_key_file);
  EXPECT_FALSE(seal.refresh());
  EXPECT_TRUE(pki::is_box(*seal.seal("x"))) << "it does not go by accident";
}

}  // namespace
}  // namespace holdfast
