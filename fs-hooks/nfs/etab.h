// What the NFS server of this node may give to whom, as `exportfs` and rpc.mountd keep it: the table etab,
// and the files from which `exportfs -r` makes it anew.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::fs {

struct Export {
  std::string path;
  std::string client;  // "*", "192.0.2.0/24", "host.example.net"
  bool operator==(const Export&) const = default;
};

// The table, or /proc/net/rpc/nfsd.export/content.
std::vector<Export> parse_exports(const std::string& text);

std::vector<Export> exported_now();
// The same with all options, one line for each export.
std::string export_table();

// A link in /etc/exports.d, so that `exportfs -ra`, a reload and a restart of the server leave the export
// alone. What it leads to does not outlive a boot, after which the server would export it before anybody
// knows who owns the group. `mounted`: a mount point without which nothing is exported; may be empty.
Status keep_exported(const Export& exported, const std::string& options, const std::string& mounted);

// To whom a directory is given, or would be again by what is kept for `exportfs -r`.
// Leaves out `foreign_clients`, unless Holdfast has exported the directory to them.
std::vector<Export> exports_of(const std::string& path, const std::vector<std::string>& foreign_clients);

// Takes an export out of table and file. `exportfs -u` would ask a name server about the client first, and
// leave the export where that does not answer. The kernel holds it until `exportfs -f`.
Status withdraw(const Export& exported, Duration limit);

// What was kept before this machine started belongs to nobody. True: something of it was exported.
Result<bool> withdraw_those_of_earlier_boots(Duration limit);

}  // namespace holdfast::fs
