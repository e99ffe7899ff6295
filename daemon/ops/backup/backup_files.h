// The files of resources in a backup, and their way back to the cluster.
#pragma once

#include <set>
#include <string>

#include "holdfast/client.h"
#include "model/configuration/configuration.h"
#include "ops/configuration/changes.h"
#include "ops/session/context.h"
#include "ops/session/output.h"
#include "proto/disk.pb.h"

namespace holdfast::ops {

struct RestoreOptions {
  ApplyOptions apply;
  std::string group;               // only this one
  std::vector<std::string> nodes;  // "OLD=NEW"
  bool files = true;
};

class FileRestore {
 public:
  // All of them have to live as long as this.
  FileRestore(Context& context, client::Client& client, const disk::Backup& backup,
              const RestoreOptions& options);

  // A resource that is made anew must not start before its files are there: it is created offline.
  void hold_back(const core::Tree& present, core::Configuration* wanted);
  // Gives each resource its files, and starts those that were held back. `told` gets what became of each;
  // returns the exit code. With --dry-run it only tells.
  int run(Json* told);

 private:
  std::string why_they_stay(const core::Tree& present, const api::Status& status,
                            const disk::BackupFiles& files) const;
  Status give(const disk::BackupFiles& files);
  Status start(const core::Tree& present, const std::string& resource);

  Context& c_;
  client::Client& client_;
  const disk::Backup& backup_;
  const RestoreOptions& options_;
  core::Tree then_;
  std::set<std::string> held_back_;
};

}  // namespace holdfast::ops
