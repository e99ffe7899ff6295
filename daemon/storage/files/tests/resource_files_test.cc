#include "storage/files/resource_files.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/xattr.h>

#include <cstdlib>

#include "base/io/file_io.h"
#include "base/process/process.h"
#include "storage/files/archive_entries.h"

namespace holdfast {
namespace {

class OneResource : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root_.data()), nullptr);
    sh("mkdir state app; echo 1 >app/a; echo 1 >app/b; echo 1 >app/c");
    paths_ = {root_ + "/app"};
    restart_service();
  }
  void TearDown() override { EXPECT_TRUE(remove_tree(root_)); }

  std::string sh(const std::string& script) {
    const auto done =
        run_program({"sh", "-ec", "cd " + root_ + "; " + script}, Duration::seconds(60)).value();
    EXPECT_EQ(done.exit_code, 0) << done.output;
    return done.output;
  }
  void restart_service() { files_.emplace(root_ + "/state", root_ + "/tls", "app"); }
  Capture capture() { return files_->capture(paths_).value(); }
  void store() {
    version_ = capture().archive;
    ASSERT_TRUE(files_->stored(version_, 1));
  }
  void restore(const char* id, uint64_t lineage = 1) {
    const auto restored = files_->restore(version_, id, lineage, paths_);
    ASSERT_TRUE(restored) << restored.error().text();
  }
  void stop_with_unstored_changes() {
    store();
    sh("echo 2 >app/a; echo 2 >app/b; rm app/c; echo 2 >app/d");
    ASSERT_TRUE(files_->stopped(paths_) && files_->not_stored("v1"));
  }
  std::string live() { return sh("cd app; echo $(grep -r . | sort)"); }
  std::string copies() { return sh("echo $(grep -rsh . state/saved-files | sort)"); }

  std::string root_ = "/tmp/holdfast-resource-files-XXXXXX", version_;
  std::vector<std::string> paths_;
  std::optional<ResourceFiles> files_;
};

TEST_F(OneResource, ARestartKeepsUnstoredChangesButNotOfflineEdits) {
  stop_with_unstored_changes();
  sh("echo offline >app/b");
  restart_service();
  restore("v1");
  EXPECT_EQ(live(), "a:2 b:1 d:2\n");
  EXPECT_EQ(copies(), "offline\n");
}

TEST_F(OneResource, ANewerVersionReplacesUnstoredChanges) {
  stop_with_unstored_changes();
  restore("v2");
  EXPECT_EQ(live(), "a:1 b:1 c:1\n");
  EXPECT_EQ(copies(), "2 2 2\n");
  EXPECT_EQ(sh("find state/saved-files -perm /077"), "");
}

TEST_F(OneResource, APowerCutRestoresTheVersion) {
  stop_with_unstored_changes();
  restore("v1");
  ASSERT_TRUE(files_->started(paths_));
  restart_service();
  restore("v1");
  EXPECT_EQ(live(), "a:1 b:1 c:1\n");
  EXPECT_EQ(copies(), "2 2 2\n");
}

TEST_F(OneResource, StoredFilesNeedNoCopyAndOldCopiesStay) {
  version_ = capture().archive;
  sh("echo 2 >app/a; mkdir app/d; echo 2 >app/d/x; echo old >app/d/x.before-restore");
  ASSERT_TRUE(files_->stored(capture().archive, 1));
  restart_service();
  restore("v3");
  EXPECT_EQ(live(), "a:1 b:1 c:1 d/x.before-restore:old\n");
  EXPECT_EQ(copies(), "\n");
}

TEST_F(OneResource, FilesThatWereStoredForAnEarlierResourceGetACopy) {
  version_ = capture().archive;
  sh("echo earlier >app/a");
  ASSERT_TRUE(files_->stored(capture().archive, 1));
  restart_service();
  restore("v1", 2);
  EXPECT_EQ(live(), "a:1 b:1 c:1\n");
  EXPECT_EQ(copies(), "earlier\n");
}

TEST_F(OneResource, AMissingPathCountsAsDeletedOnlyAfterItWasCaptured) {
  paths_.push_back(root_ + "/later/file");
  EXPECT_EQ(capture().covered, std::vector{paths_[0]});
  sh("mkdir later; touch later/file");
  EXPECT_EQ(capture().covered, paths_);
  sh("rm -r later");
  EXPECT_EQ(capture().covered, paths_);
}

TEST_F(OneResource, AnUnmountedPathKeepsItsFilesAndDoesNotBlockOtherPaths) {
  ASSERT_EQ(unshare(CLONE_NEWNS), 0);
  sh("mount --make-rprivate /; mkdir disk; mount -t tmpfs none disk; echo kept >disk/file");
  paths_.push_back(root_ + "/disk");
  store();
  sh("umount disk; echo 2 >app/a");
  EXPECT_NE(capture().problem.find("no longer mounted"), std::string::npos);
  store();
  sh("rm -r app disk");
  restore("v2");
  EXPECT_EQ(sh("cat app/a disk/file"), "2\nkept\n");
}

TEST_F(OneResource, MissingParentsAreCreatedAsTheyWereAndExistingParentsStay) {
  sh("mkdir -p home/user; touch home/user/file; chown 33:33 home/user; chmod 750 home home/user");
  paths_ = {root_ + "/home/user/file"};
  store();
  sh("rm -r home/user; chmod 711 home");
  restore("v1");
  EXPECT_EQ(sh("stat -c '%u %a' home home/user"), "0 711\n33 750\n");
}

TEST_F(OneResource, AclsHolesAndLongNamesSurviveAndEqualFilesAreNotRewritten) {
  sh("setfacl -m u:33:rw,g:4321:r app/a; truncate -s 3M app/b; echo end >>app/b; truncate -s 5M app/b "
     "app/holes;"
     "touch app/$(printf %0255d 0) app/$(printf '\\377'); ln -s a app/link; setfacl -dm u:33:rx app");
  const std::string describe = "getfacl app app/*; md5sum app/*; stat -c '%n %b %y' app/*",
                    before = sh(describe);
  store();
  sh("rm -r app");
  restore("v1");
  EXPECT_EQ(sh(describe), before);
  const std::string inodes = sh("stat -c '%i %z' app app/*");
  restore("v1");
  EXPECT_EQ(sh("stat -c '%i %z' app app/*"), inodes);
}

TEST_F(OneResource, FilesWithOneNameKeepTheContentOfTheirDirectory) {
  sh("cd app; for d in d d/d d/d/d d.d dd e; do mkdir $d; echo $d >$d/a; echo $d >$d/z; done; seq 50000 >z");
  const std::string describe = "find app -type f | sort | xargs md5sum", before = sh(describe);
  store();
  sh("rm -r app");
  restore("v1");
  EXPECT_EQ(sh(describe), before);
}

TEST_F(OneResource, AclsKeepLargeIds) {
  sh("setfacl -m u:3000000000:-,u:3000000001:r,g:3000000001:rw app/a; setfacl -dm u:3000000000:rx app");
  const std::string describe = "getfacl -n app app/*", before = sh(describe);
  store();
  sh("rm -r app");
  restore("v1");
  EXPECT_EQ(sh(describe), before);
}

TEST_F(OneResource, AnArchiveOfAnOlderReleaseLeavesLargeIdsAlone) {
  sh("setfacl -m u:3000000000:- app/a; setfacl -m u:3000000000:-,u:3000000001:r app/b");
  sh("setfacl -m u:0:r,u:7:w,u:3000000000:- app/c; setfacl -dm g:3000000000:rx,g:3000000001:- app");
  const std::string describe = "getfacl -n app app/*", before = sh(describe);
  std::string older(1 << 20, '\0');
  size_t size = 0;
  const Archive to(archive_write_new());
  archive_write_set_format_pax(to.get());
  ASSERT_EQ(archive_write_open_memory(to.get(), older.data(), older.size(), &size), ARCHIVE_OK);
  ASSERT_TRUE(visit_archive(capture().archive, [&](archive_entry* entry, const std::string& content) {
    archive_entry_xattr_clear(entry);
    EXPECT_EQ(archive_write_header(to.get(), entry), ARCHIVE_OK);
    EXPECT_EQ(archive_write_data(to.get(), content.data(), content.size()), std::ssize(content));
    return Status{};
  }));
  ASSERT_EQ(archive_write_close(to.get()), ARCHIVE_OK);
  version_ = older.substr(0, size);
  restore("v1");
  EXPECT_EQ(sh(describe), before);
  const std::string baseline = files_->baseline();
  EXPECT_NE(capture().archive, baseline) << "the exact ACLs must become a new version";
}

TEST_F(OneResource, AnAttributeWithAnUnusualNameStaysOneAttribute) {
  const std::string file = root_ + "/app/a", name = "user.größe=100%";
  if (setxattr(file.c_str(), name.c_str(), "", 0, 0) != 0) GTEST_SKIP() << "/tmp has no user attributes";
  const ssize_t name_bytes = listxattr(file.c_str(), nullptr, 0);
  store();
  sh("rm -r app");
  restore("v1");
  EXPECT_EQ(getxattr(file.c_str(), name.c_str(), nullptr, 0), 0);
  EXPECT_EQ(listxattr(file.c_str(), nullptr, 0), name_bytes);
}

TEST_F(OneResource, PathsThatCannotBeCheckpointedAreReported) {
  sh("ln -s app link; mkfifo pipe");
  for (const char* name : {"/link", "/pipe", "/state"}) {
    paths_ = {root_ + name};
    EXPECT_TRUE(capture().problem.starts_with("Cannot checkpoint " + paths_[0])) << name;
  }
  paths_ = {root_ + "/link", root_ + "/app"};
  EXPECT_EQ(capture().problem, "");
}

}  // namespace
}  // namespace holdfast
