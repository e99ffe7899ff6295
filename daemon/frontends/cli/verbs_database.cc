#include "frontends/cli/common/actions.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {
namespace {

void add_apply_options(CLI::App* v, ApplyOptions& o) {
  takes_time(v->add_option("--confirm", o.confirm_s,
                           "undo it by itself unless 'holdfast confirm' comes within 30s, 5m, 1h"),
             "s", 1, 86400);
  v->add_flag("--force", o.force, "delete also what is wanted online or needed by something else");
  v->add_flag("--dry-run", o.dry_run, "show what would change, and whether the cluster would take it");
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
  CLI::App* db = r.noun(root, "db", "the database of the cluster: keys and values, the same on every node");
  const auto verb = verbs_of<DatabaseOptions>(r, db);
  {
    auto [v, o] = verb("list", "what a key holds, and the keys below it",
                       "  holdfast db list\n  holdfast db list apps/shop -r", database_list);
    v->add_option("KEY", o->key, "such as apps/shop; nothing: the top");
    v->add_flag("-r,--recursive", o->recursive, "everything below");
  }
  {
    auto [v, o] =
        verb("get", "values of a key, as they are", "  holdfast db get apps/shop Primary", database_get);
    v->add_option("KEY", o->key, "the key")->required();
    v->add_option("NAME", o->items, "only these");
  }
  {
    auto [v, o] =
        verb("set", "set values; with conditions all or nothing",
             "  holdfast db set apps/shop Primary=n1\n"
             "  holdfast db set apps/shop Term=8 --if Term=7 --type number      compare and set\n"
             "  holdfast db set apps/lock Owner=n1 --new                        only when it does not exist",
             database_set);
    v->add_option("KEY", o->key, "is made when it does not exist")->required();
    v->add_option("VALUE", o->items, "Name=Value");
    one_each_time(v->add_option("--file", o->files, "Name=FILE: its bytes"));
    one_each_time(
        v->add_option("--if", o->expected, "Name=Value that must be there; Name= alone: must not be set"));
    v->add_option("--type", o->type, "of the values: text, number, list (a,b)")
        ->capture_default_str()
        ->check(CLI::IsMember({"text", "number", "list"}));
    v->add_flag("--new", o->fresh, "the key must not exist yet");
  }
  {
    auto [v, o] = verb("delete", "delete values, or the key itself",
                       "  holdfast db delete apps/shop Primary\n  holdfast db delete apps/shop --recursive",
                       database_delete);
    v->add_option("KEY", o->key, "the key")->required();
    v->add_option("NAME", o->items, "only these values");
    v->add_flag("-r,--recursive", o->recursive, "with the keys below it");
  }
  {
    auto [v, o] =
        verb("watch", "every change at and below a key, as it is committed",
             "  holdfast db watch apps/shop\n  holdfast db watch apps/shop --json      one object a line",
             database_watch);
    v->add_option("KEY", o->key, "nothing: everything");
  }
  {
    auto [v, o] = verb("access", "who may use a key and what is below it; others than administrators",
                       "  holdfast db access apps/shop user:shop=rw '*=r'\n  holdfast db access apps/shop",
                       database_access);
    v->add_option("KEY", o->key, "the key")->required();
    v->add_option("ENTRY", o->items, "user:NAME=rw, group:NAME=r, *=r; r reads, rw changes too");
    v->add_flag("--clear", o->clear, "as the key above it");
  }
  {
    auto [v, o] = verb("export", "a part of the database as JSON",
                       "  holdfast db export apps/shop >shop.json", database_export);
    v->add_option("KEY", o->key, "nothing: everything");
  }
  {
    auto [v, o] = verb("import", "set what an exported file says, all of it or nothing",
                       "  holdfast db import shop.json\n  holdfast db import shop.json --exact --dry-run",
                       database_import);
    v->add_option("FILE", o->file, "-: standard input")->required();
    v->add_flag("--exact", o->exact, "also delete what it does not name below its keys");
    v->add_flag("--dry-run", o->dry_run, "only show it");
  }
  {
    auto [v, o] =
        verb("rollback", "keys of an application as they were after an update",
             "  holdfast log apps/shop --applications\n  holdfast db rollback apps/shop 1234 --dry-run",
             database_rollback);
    v->add_option("KEY", o->key, "with all below it")->required();
    v->add_option("SEQUENCE", o->sequence, "the last update that counts")->required();
    v->add_flag("--dry-run", o->dry_run, "only show it");
  }
  {
    auto [v, o] = verb("diff", "how the database differs from an exported file",
                       "  holdfast db diff shop.json", database_diff);
    v->add_option("FILE", o->file, "-: standard input")->required();
  }
}

void add_checkpoints(CLI::App* root, Registry& r) {
  CLI::App* checkpoint = r.noun(root, "checkpoint", "files that follow a resource from node to node");
  const auto verb = verbs_of<CheckpointOptions>(r, checkpoint);
  {
    auto [v, o] =
        verb("add", "let files or folders follow a resource",
             "  holdfast checkpoint add shop /etc/shop /var/lib/shop/licence\n"
             "They are captured whenever they change while it runs, and restored before it starts elsewhere.",
             checkpoint_add);
    v->add_option("RESOURCE", o->resource, "the resource")->required();
    v->add_option("PATH", o->paths, "absolute")->required();
  }
  {
    auto [v, o] = verb("remove", "let them stay where they are",
                       "  holdfast checkpoint remove shop /etc/shop", checkpoint_remove);
    v->add_option("RESOURCE", o->resource, "the resource")->required();
    v->add_option("PATH", o->paths, "as it was added")->required();
  }
  {
    auto [v, o] = verb("list", "what follows which resource, and the versions that are kept",
                       "  holdfast checkpoint list", checkpoint_list);
    v->add_option("RESOURCE", o->resource, "only of this one");
  }
  {
    auto [v, o] = verb("show", "the files of a version: owner, mode, size, when written",
                       "  holdfast checkpoint show shop\n  holdfast checkpoint show shop 3", checkpoint_show);
    v->add_option("RESOURCE", o->resource, "the resource")->required();
    v->add_option("VERSION", o->version, "of 'checkpoint list'; default the newest");
  }
  {
    auto [v, o] = verb("diff", "what differs between two versions, or a version and the files of this node",
                       "  holdfast checkpoint diff shop         the newest version, and the files here\n"
                       "  holdfast checkpoint diff shop 3       version 3, and the files here\n"
                       "  holdfast checkpoint diff shop 3 5     two versions",
                       checkpoint_diff);
    v->add_option("RESOURCE", o->resource, "the resource")->required();
    v->add_option("VERSION", o->version, "of 'checkpoint list'; default the newest");
    v->add_option("OTHER", o->other, "another version; default the files of this node as they are now");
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
    auto [v, o] = verb("save", "write a version to a file: tar, compressed with zstd",
                       "  holdfast checkpoint save shop /tmp/shop.tar.zst --version 3", checkpoint_save);
    v->add_option("RESOURCE", o->resource, "the resource")->required();
    v->add_option("FILE", o->file, "must not exist")->required();
    v->add_option("--version", o->version, "of 'checkpoint list'; default the newest");
  }
  {
    auto [v, o] = verb("restore", "an older version counts again; the resource must be offline",
                       "  holdfast resource offline shop\n  holdfast checkpoint restore shop 3\n  holdfast "
                       "resource online shop",
                       checkpoint_restore);
    v->add_option("RESOURCE", o->resource, "the resource")->required();
    v->add_option("VERSION", o->version, "of 'checkpoint list'")->required();
  }
}

void add_backup(CLI::App* root, Registry& r) {
  CLI::App* backup =
      r.noun(root, "backup", "the cluster database and the files of resources in a file, and back");
  auto create = std::make_shared<BackupOptions>();
  auto* v = r.verb(backup, "create", "write all of it, consistent, while the cluster runs",
                   "  holdfast backup create /root/cluster-$(date +%F).backup", create, backup_create);
  auto* file = v->add_option("FILE", create->file, "must not exist; only root can read it");
  auto* no_files = v->add_flag("!--no-files", create->files, "the database alone");
  v->add_flag("--scheduled", create->scheduled,
              "for a timer on every node: into BackupFolder, which keeps BackupKeep of them")
      ->excludes(file, no_files);
  auto inspect = std::make_shared<BackupOptions>();
  v = r.verb(backup, "inspect", "what is in it, and whether all of it is sound",
             "  holdfast backup inspect FILE", inspect, backup_inspect);
  v->add_option("FILE", inspect->file, "the backup")->required();
  auto restore = std::make_shared<RestoreOptions>();
  v = r.verb(backup, "restore",
             "make the configuration of the running cluster what it was; every node follows",
             "  holdfast backup restore FILE --dry-run\n  holdfast backup restore FILE --group web\n"
             "  holdfast backup restore FILE --node n1=db1 --node n2=db2      on new hardware\n"
             "Files come back with --group, and for a resource that has none; it must be offline.\n"
             "When the quorum LUN is lost too: holdfast quorum rebuild --from FILE",
             restore, backup_restore);
  v->add_option("FILE", restore->apply.file, "the backup")->required();
  v->add_option("--group", restore->group, "only this group and its resources, with their files");
  v->add_flag("!--no-files", restore->files, "files that follow resources stay as they are");
  one_each_time(
      v->add_option("--node", restore->nodes, "OLD=NEW: a node has another name now; OLD=: it is gone"));
  add_apply_options(v, restore->apply);
}

}  // namespace

void add_database_verbs(CLI::App* root, Registry& r) {
  add_keys_and_values(root, r);
  add_backup(root, r);
  add_checkpoints(root, r);

  auto file = std::make_shared<ApplyOptions>();
  auto* v =
      r.verb(root, "apply", "make the configuration what a file says: shown first, then all of it or nothing",
             "  holdfast cluster export >prod.toml\n  holdfast apply prod.toml --dry-run\n"
             "  holdfast apply prod.toml --confirm 5m      undone unless 'holdfast confirm' follows\n"
             "What the file does not name is deleted, or back at its default. Nodes are no part of it.",
             file, apply_file);
  v->add_option("FILE", file->file, "TOML or JSON; -: standard input")->required();
  add_apply_options(v, *file);

  r.verb(root, "confirm", "keep what 'apply --confirm' or 'rollback --confirm' changed", "  holdfast confirm",
         std::make_shared<NoOptions>(), confirm_change);

  auto log = std::make_shared<LogOptions>();
  v = r.verb(root, "log", "who changed the configuration: what, when, where, by which command",
             "  holdfast log\n  holdfast log groups/web -n 5\n  holdfast log apps/shop --applications", log,
             show_log);
  v->add_option("KEY", log->key, "only what changed at or below it, such as resources/web-ip");
  v->add_option("-n,--limit", log->limit, "so many, newest first")
      ->capture_default_str()
      ->check(CLI::Range(1, int{log_limit_max}));
  v->add_option("--after", log->after, "only updates after this one");
  v->add_option("--before", log->before, "only updates before this one");
  v->add_flag("--applications", log->applications, "keys of applications instead");

  auto back = std::make_shared<RollbackOptions>();
  v = r.verb(root, "rollback", "the configuration as it was after an update of 'holdfast log'",
             "  holdfast rollback 1234 --dry-run\n  holdfast rollback 1234 --confirm 5m", back, rollback);
  v->add_option("SEQUENCE", back->sequence, "the last update that counts")->required();
  add_apply_options(v, back->apply);
}

}  // namespace holdfast::cli
