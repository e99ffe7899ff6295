#include "frontends/cli/common/actions.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {
namespace {

void add_apply_options(CLI::App* v, ApplyOptions& o) {
  takes_time(v->add_option("--confirm", o.confirm_s,
                           "Undo the change unless 'holdfast confirm' follows within this time, such as 5m"),
             "s", 1, 86400);
  v->add_flag("--force", o.force, "Also delete objects that should be online or that have dependents");
  v->add_flag("--dry-run", o.dry_run, "Show and validate the changes, but do not make them");
}

// Registers verbs of one noun that share a type of options, each with its own.
template <typename Options>
auto verbs_of(Registry& r, CLI::App* noun) {
  return [&r, noun](const char* name, const char* help, const char* examples,
                    int (*action)(Context&, const Options&)) {
    auto options = std::make_shared<Options>();
    return std::pair{r.verb(noun, name, help, examples, options, action), options};
  };
}

void add_keys_and_values(CLI::App* root, Registry& r) {
  CLI::App* db = r.noun(root, "db", "Read and change the keys and values of the cluster database");
  const auto verb = verbs_of<DatabaseOptions>(r, db);
  {
    auto [v, o] = verb("list", "List the values and subkeys of a key",
                       "  holdfast db list\n  holdfast db list apps/shop -r", database_list);
    v->add_option("KEY", o->key, "A key such as apps/shop. Default: the root");
    v->add_flag("-r,--recursive", o->recursive, "Include all subkeys");
  }
  {
    auto [v, o] =
        verb("get", "Print the values of a key", "  holdfast db get apps/shop Primary", database_get);
    v->add_option("KEY", o->key, "The key, such as apps/shop")->required();
    v->add_option("NAME", o->items, "Print only these values");
  }
  {
    auto [v, o] =
        verb("set", "Set values atomically, with optional conditions",
             "  holdfast db set apps/shop Primary=n1\n"
             "  holdfast db set apps/shop Term=8 --if Term=7 --type number      compare and set\n"
             "  holdfast db set apps/lock Owner=n1 --new                        only when it does not exist",
             database_set);
    v->add_option("KEY", o->key, "The key, which is created if necessary")->required();
    v->add_option("VALUE", o->items, "Name=Value");
    one_each_time(v->add_option("--file", o->files, "Set Name=FILE to the exact bytes of the file"));
    one_each_time(v->add_option("--if", o->expected,
                                "Require Name=Value. With Name= alone, require that the value is not set"));
    v->add_option("--type", o->type, "Store the values as text, number or list (a,b)")
        ->capture_default_str()
        ->check(CLI::IsMember({"text", "number", "list"}));
    v->add_flag("--new", o->fresh, "Require that the key does not exist yet");
  }
  {
    auto [v, o] = verb("delete", "Delete values or a whole key",
                       "  holdfast db delete apps/shop Primary\n  holdfast db delete apps/shop --recursive",
                       database_delete);
    v->add_option("KEY", o->key, "The key, such as apps/shop")->required();
    v->add_option("NAME", o->items, "Delete only these values");
    v->add_flag("-r,--recursive", o->recursive, "Also delete the subkeys");
  }
  {
    auto [v, o] =
        verb("watch", "Print each committed change of a key and its subkeys",
             "  holdfast db watch apps/shop\n  holdfast db watch apps/shop --json      one object per line",
             database_watch);
    v->add_option("KEY", o->key, "The key. Default: the whole database");
  }
  {
    auto [v, o] = verb("access", "Show or set which non-administrators may use a key and its subkeys",
                       "  holdfast db access apps/shop user:shop=rw '*=r'\n  holdfast db access apps/shop",
                       database_access);
    v->add_option("KEY", o->key, "The key, such as apps/shop")->required();
    v->add_option("ENTRY", o->items,
                  "user:NAME=rw, group:NAME=r or *=r, where r allows reading and rw also allows changes");
    v->add_flag("--clear", o->clear, "Inherit the access list of the parent key");
  }
  {
    auto [v, o] = verb("export", "Export a part of the database as JSON",
                       "  holdfast db export apps/shop >shop.json", database_export);
    v->add_option("KEY", o->key, "The key. Default: the whole database");
  }
  {
    auto [v, o] = verb("import", "Import an exported file atomically",
                       "  holdfast db import shop.json\n  holdfast db import shop.json --exact --dry-run",
                       database_import);
    v->add_option("FILE", o->file, "The exported file, or - for standard input")->required();
    v->add_flag("--exact", o->exact, "Also delete the values and subkeys that the file does not list");
    v->add_flag("--dry-run", o->dry_run, "Show the changes, but do not make them");
  }
  {
    auto [v, o] =
        verb("rollback", "Restore the keys of an application to their state after an update",
             "  holdfast log apps/shop --applications\n  holdfast db rollback apps/shop 1234 --dry-run",
             database_rollback);
    v->add_option("KEY", o->key, "The key to restore, with its subkeys")->required();
    v->add_option("SEQUENCE", o->sequence, "The number of the last update to keep")->required();
    v->add_flag("--dry-run", o->dry_run, "Show the changes, but do not make them");
  }
  {
    auto [v, o] = verb("diff", "Compare the database with an exported file", "  holdfast db diff shop.json",
                       database_diff);
    v->add_option("FILE", o->file, "The exported file, or - for standard input")->required();
  }
}

void add_checkpoints(CLI::App* root, Registry& r) {
  CLI::App* checkpoint = r.noun(root, "checkpoint", "Manage checkpointed files, which move with a resource");
  const auto verb = verbs_of<CheckpointOptions>(r, checkpoint);
  {
    auto [v, o] =
        verb("add", "Add files or directories that move with a resource",
             "  holdfast checkpoint add shop /etc/shop /var/lib/shop/licence\nThey are captured whenever "
             "they change while the resource runs, and restored before it starts elsewhere.",
             checkpoint_add);
    v->add_option("RESOURCE", o->resource, "Name of the resource")->required();
    v->add_option("PATH", o->paths, "Absolute paths of files or directories")->required();
  }
  {
    auto [v, o] = verb("remove", "Stop checkpointing paths, and leave their files in place",
                       "  holdfast checkpoint remove shop /etc/shop", checkpoint_remove);
    v->add_option("RESOURCE", o->resource, "Name of the resource")->required();
    v->add_option("PATH", o->paths, "A path that was added before")->required();
  }
  {
    auto [v, o] = verb("list", "List the checkpointed paths and their stored versions",
                       "  holdfast checkpoint list", checkpoint_list);
    v->add_option("RESOURCE", o->resource, "Show only this resource");
  }
  {
    auto [v, o] = verb("show", "List the files of a version with owner, mode, size and time",
                       "  holdfast checkpoint show shop\n  holdfast checkpoint show shop 3", checkpoint_show);
    v->add_option("RESOURCE", o->resource, "Name of the resource")->required();
    v->add_option("VERSION", o->version, "A version from 'holdfast checkpoint list'. Default: the newest");
  }
  {
    auto [v, o] = verb("diff", "Compare two versions, or a version with the files on this node",
                       "  holdfast checkpoint diff shop         the newest version, and the files here\n"
                       "  holdfast checkpoint diff shop 3       version 3, and the files here\n"
                       "  holdfast checkpoint diff shop 3 5     two versions",
                       checkpoint_diff);
    v->add_option("RESOURCE", o->resource, "Name of the resource")->required();
    v->add_option("VERSION", o->version, "A version from 'holdfast checkpoint list'. Default: the newest");
    v->add_option("OTHER", o->other, "The second version. Default: the current files on this node");
  }
  {
    auto [v, o] =
        verb("copies", "List or remove the files that restores have saved on this node",
             "  holdfast checkpoint copies\n  holdfast checkpoint copies --remove 20261224T030000Z-shop",
             checkpoint_copies);
    r.here(v);
    one_each_time(v->add_option("--remove", o->remove, "Remove the copy with this name; may be repeated"));
  }
  {
    auto [v, o] = verb("save", "Write a version to a zstd-compressed tar file",
                       "  holdfast checkpoint save shop /tmp/shop.tar.zst --version 3", checkpoint_save);
    v->add_option("RESOURCE", o->resource, "Name of the resource")->required();
    v->add_option("FILE", o->file, "The file to create")->required();
    v->add_option("--version", o->version, "A version from 'holdfast checkpoint list'. Default: the newest");
  }
  {
    auto [v, o] = verb("restore", "Make an older version current. The resource must be offline",
                       "  holdfast resource offline shop\n  holdfast checkpoint restore shop 3\n  holdfast "
                       "resource online shop",
                       checkpoint_restore);
    v->add_option("RESOURCE", o->resource, "Name of the resource")->required();
    v->add_option("VERSION", o->version, "A version from 'holdfast checkpoint list'")->required();
    v->add_flag("--force", o->force, "Choose the version even if this node cannot read it");
  }
}

void add_backup(CLI::App* root, Registry& r) {
  CLI::App* backup =
      r.noun(root, "backup", "Back up and restore the cluster database and checkpointed files");
  auto create = std::make_shared<BackupOptions>();
  auto* v = r.verb(backup, "create", "Write a consistent backup while the cluster runs",
                   "  holdfast backup create /root/cluster-$(date +%F).backup", create, backup_create);
  auto* file = v->add_option("FILE", create->file, "The file to create, readable only by you");
  auto* no_files = v->add_flag("!--no-files", create->files, "Omit the checkpointed files");
  v->add_flag("--scheduled", create->scheduled,
              "Write to BackupFolder and keep BackupKeep backups (for the daily timer)")
      ->excludes(file, no_files);
  auto inspect = std::make_shared<BackupOptions>();
  v = r.verb(backup, "inspect", "Verify a backup and list its contents", "  holdfast backup inspect FILE",
             inspect, backup_inspect);
  v->add_option("FILE", inspect->file, "The backup file")->required();
  auto restore = std::make_shared<RestoreOptions>();
  v = r.verb(backup, "restore", "Restore the configuration of a backup on the running cluster",
             "  holdfast backup restore FILE --dry-run\n  holdfast backup restore FILE --group web\n  "
             "holdfast backup restore FILE --node n1=db1 --node n2=db2      on new hardware\nCheckpointed "
             "files are restored with --group, or if a resource has none. The resource must be "
             "offline.\nWhen the quorum LUN is lost too: holdfast quorum rebuild --from FILE",
             restore, backup_restore);
  v->add_option("FILE", restore->apply.file, "The backup file")->required();
  v->add_option("--group", restore->group, "Restore only this group, with its resources and files");
  v->add_flag("!--no-files", restore->files, "Keep the current checkpointed files");
  one_each_time(
      v->add_option("--node", restore->nodes, "Map a node name with OLD=NEW, or omit a node with OLD="));
  add_apply_options(v, restore->apply);
}

}  // namespace

void add_database_verbs(CLI::App* root, Registry& r) {
  add_keys_and_values(root, r);
  add_backup(root, r);
  add_checkpoints(root, r);

  auto file = std::make_shared<ApplyOptions>();
  auto* v =
      r.verb(root, "apply", "Apply a configuration file atomically, after showing the changes",
             "  holdfast cluster export >prod.toml\n  holdfast apply prod.toml --dry-run\n  holdfast apply "
             "prod.toml --confirm 5m      undone unless 'holdfast confirm' follows\n"
             "  holdfast apply --merge web.toml      add and change, but delete nothing\nWithout --merge, "
             "objects that the file "
             "omits are deleted, and omitted properties return to their defaults. Nodes are not affected.",
             file, apply_file);
  v->add_option("FILE", file->file, "A TOML or JSON file, or - for standard input")->required();
  v->add_flag("--merge", file->merge, "Keep the objects and properties that the file omits");
  add_apply_options(v, *file);

  r.verb(root, "confirm", "Keep the changes of 'apply --confirm' or 'rollback --confirm'",
         "  holdfast confirm", std::make_shared<NoOptions>(), confirm_change);

  auto log = std::make_shared<LogOptions>();
  v = r.verb(root, "log", "Show the history of configuration changes and their authors",
             "  holdfast log\n  holdfast log groups/web -n 5\n  holdfast log apps/shop --applications", log,
             show_log);
  v->add_option("KEY", log->key, "Show only changes at or below this key, such as resources/web-ip");
  v->add_option("-n,--limit", log->limit, "Show this many updates, newest first")
      ->capture_default_str()
      ->check(CLI::Range(1, int{log_limit_max}));
  v->add_option("--after", log->after, "Show only updates after this number");
  v->add_option("--before", log->before, "Show only updates before this number");
  v->add_flag("--applications", log->applications, "Show the keys of applications instead");

  auto back = std::make_shared<RollbackOptions>();
  v = r.verb(root, "rollback", "Restore the configuration to its state after an update in 'holdfast log'",
             "  holdfast rollback 1234 --dry-run\n  holdfast rollback 1234 --confirm 5m", back, rollback);
  v->add_option("SEQUENCE", back->sequence, "The number of the last update to keep")->required();
  add_apply_options(v, back->apply);
}

}  // namespace holdfast::cli
