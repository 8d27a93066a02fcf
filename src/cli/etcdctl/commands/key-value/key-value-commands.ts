/**
 * Command specs of the key-value commands. Source of behaviour: etcdctl/ctlv3/command (get, put, del, txn, compaction,
 * watch, lease).
 */
import type { CommandSpec } from "../../../cobra/command.ts";
import { bool, WATCH_FLAGS } from "./flag-specs.ts";
import { DEL, GET, KEY_VALUE_GROUP, PUT } from "./single-key-commands.ts";

const TXN: CommandSpec = {
  use: "txn [options]",
  args: { max: 0, error: "txn command does not accept argument" },
  short: "Txn processes all the requests in one transaction",
  long: `Txn reads multiple etcd requests from standard input and applies them as a single atomic transaction.

A transaction consists of three components:
1) a list of conditions,
2) a list of requests to apply if all the conditions are true,
3) a list of requests to apply if any condition is false.

Example interactive stdin usage:

---
etcdctl txn -i
# compares:
mod("key1") > "0"

# success requests (get, put, delete):
put key1 "overwrote-key1"

# failure requests (get, put, delete):
put key1 "created-key1"
put key2 "some extra key"
---

Refer to https://github.com/etcd-io/etcd/blob/main/etcdctl/README.md#txn-options.`,
  group: KEY_VALUE_GROUP.id,
  flags: [{ ...bool("interactive", "Input transaction in interactive mode"), shorthand: "i" }],
  run: async (invocation) => (await import("./txn.ts")).runTxn(invocation),
};

const COMPACTION: CommandSpec = {
  use: "compaction [options] <revision>",
  args: { min: 1, max: 1, error: "compaction command needs 1 argument" },
  short: "Compacts the event history in etcd",
  group: KEY_VALUE_GROUP.id,
  flags: [bool("physical", "'true' to wait for compaction to physically remove all old revisions")],
  run: async (invocation) => (await import("./compaction.ts")).runCompaction(invocation),
};

const WATCH: CommandSpec = {
  use: "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
  args: { max: Infinity },
  short: "Watches events stream on keys or prefixes",
  group: KEY_VALUE_GROUP.id,
  flags: WATCH_FLAGS,
  run: async (invocation) => (await import("./watch.ts")).runWatch(invocation),
};

const LEASE: CommandSpec = {
  use: "lease <subcommand>",
  short: "Lease related commands. Use `etcdctl lease --help` to see subcommands",
  long: "Lease related commands",
  group: KEY_VALUE_GROUP.id,
  commands: [
    {
      use: "grant <ttl>",
      args: { min: 1, max: 1, error: "lease grant command needs TTL argument" },
      short: "Creates leases",
      run: async (invocation) => (await import("./lease.ts")).runLeaseGrant(invocation),
    },
    {
      use: "revoke <leaseID>",
      args: { min: 1, max: 1, error: "lease revoke command needs 1 argument" },
      short: "Revokes leases",
      run: async (invocation) => (await import("./lease.ts")).runLeaseRevoke(invocation),
    },
    {
      use: "timetolive <leaseID> [options]",
      args: { min: 1, max: 1, error: "lease timetolive command needs lease ID as argument" },
      short: "Get lease information",
      flags: [bool("keys", "Get keys attached to this lease")],
      run: async (invocation) => (await import("./lease.ts")).runLeaseTimeToLive(invocation),
    },
    {
      use: "list",
      short: "List all active leases",
      run: async (invocation) => (await import("./lease.ts")).runLeaseList(invocation),
    },
    {
      use: "keep-alive [options] <leaseID>",
      args: { min: 1, max: 1, error: "lease keep-alive command needs lease ID as argument" },
      short: "Keeps leases alive (renew)",
      flags: [bool("once", "Resets the keep-alive time to its original value and cobrautl.Exits immediately")],
      run: async (invocation) => (await import("./lease.ts")).runLeaseKeepAlive(invocation),
    },
  ],
};

export const KEY_VALUE_COMMANDS: readonly CommandSpec[] = [GET, PUT, DEL, TXN, COMPACTION, WATCH, LEASE];
