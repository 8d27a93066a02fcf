/** Long descriptions and examples for the commands that come from etcd's etcdutl, whose own help has neither. */
import type { Extension } from "../cobra/extension.ts";

export const COMMAND_HELP: readonly Extension[] = [
  {
    long: `Works on files: snapshots, backup archives and the data directories of stopped members.
It needs no running cluster. For one that runs, use etcdctl.`,
    example: `  # Is this member's data damaged?
  etcdutl verify /var/lib/etcd
  # The majority is lost, but a member's data survives: print a plan
  etcdutl recover /var/lib/etcd --member m1 --data-dir /var/lib/etcd
  # All data is lost: restore a backup archive, or a snapshot
  etcdutl backup restore /var/backups/etcd --member m1 --data-dir /var/lib/etcd
  etcdutl snapshot restore snapshot.db --member m1 --data-dir /var/lib/etcd`,
  },
  {
    under: "snapshot",
    long: "Checks and restores the files that 'etcdctl snapshot save' writes.",
    example: `  etcdutl snapshot status snapshot.db
  etcdutl snapshot restore snapshot.db --member m1 --data-dir /var/lib/etcd`,
  },
  {
    under: "snapshot restore",
    long: `Writes a member's data directory from a snapshot, as part of a new cluster. Stop all members first.
The revision is raised and marked compacted, so that watchers read again; --bump-revision=0 keeps it.
With --member, the members and their addresses come from the snapshot, the old data is set aside, and the command
for each other member is printed. Without it, --name and the --initial-* flags describe the cluster, and the
directory must be empty. The file name - means stdin.`,
    example: `  # Restore the first member, then run the printed line on each other machine
  etcdutl snapshot restore snapshot.db --member m1 --data-dir /var/lib/etcd
  # A cluster of one on localhost, to look at the data
  etcdutl snapshot restore snapshot.db --data-dir copy.etcd`,
  },
  {
    under: "snapshot status",
    long: `Verifies a snapshot's checksum, and prints its hash, revision, number of keys, size and storage version.
Changes nothing. The file name - means stdin.`,
    example: "  etcdutl snapshot status snapshot.db --write-out table",
  },
  {
    under: "defrag",
    long: `Rewrites a stopped member's database without its free pages, so that the file shrinks. Needs disk space for
the new copy. For a member that runs, use 'etcdctl defrag'.`,
    example: "  etcdutl defrag --data-dir /var/lib/etcd",
  },
  {
    under: "hashkv",
    long: `Prints a hash of the keys and their history in a snapshot or a stopped member's database. Two files with the
same hash revision and compact revision must have the same hash.`,
    example: `  etcdutl hashkv snapshot.db
  etcdutl hashkv /var/lib/etcd/member/snap/db --rev 1000 --write-out table`,
  },
  {
    under: "migrate",
    long: `Changes the storage version of a stopped member's data directory, so that another release of etcd can open it.
To downgrade a cluster that runs, use 'etcdctl downgrade'.`,
    example: "  etcdutl migrate --data-dir /var/lib/etcd --target-version 3.6",
  },
  { under: "version", example: "  etcdutl version" },
  {
    under: "completion",
    long: "Prints a script with which a shell completes the commands and flags of etcdutl.",
    example: "  etcdutl completion bash > /etc/bash_completion.d/etcdutl",
  },
];
