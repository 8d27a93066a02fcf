import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../base/bytes.ts";
import { EtcdError } from "../../../client/errors.ts";
import { ClusterSource } from "./cluster-source.ts";
import { ALL_KEYS, keySpan } from "./key-span.ts";

function sourceWith(failures: Record<string, NonNullable<EtcdError["kind"]>>) {
  const read = (result: string[]) => async (name: string) => {
    const kind = failures[name];
    if (kind !== undefined) throw new EtcdError(kind, 9, kind);
    return result;
  };
  return new ClusterSource({
    auth: {
      status: async () => ({ enabled: true }),
      users: async () => ["alice", "bob"],
      roles: async () => ["reader", "writer"],
      rolesOfUser: read(["reader"]),
      permissionsOfRole: read([]),
    },
  } as never);
}

test("leaves out a user and a role that are deleted while access is read", async () => {
  assert.deepEqual(await sourceWith({ bob: "UserNotFound", writer: "RoleNotFound" }).access(), {
    isEnabled: true,
    users: [{ name: "alice", roles: ["reader"] }],
    roles: [{ name: "reader", permissions: [] }],
  });
});

test("fails if a user cannot be read for another reason", async () => {
  await assert.rejects(sourceWith({ bob: "PermissionDenied" }).access(), { kind: "PermissionDenied" });
});

/** Stands in for a release of etcd whose progress responses end a replay before its first event. */
function earlySource(version: string) {
  const events = ["a", "b", "a"].map((key, i) => ({ kv: { keyBytes: utf8(key), modRevision: i + 2 } }));
  return new ClusterSource({
    range: async () => ({ header: { revision: 4 } }),
    maintenance: { status: async () => ({ version }) },
    replay: async (
      selector: unknown,
      { endsAtEvent, visit }: { endsAtEvent?: boolean; visit: (e: unknown) => void },
    ) => {
      if (endsAtEvent && selector === ALL_KEYS) for (const event of events) visit(event);
      return 0;
    },
  } as never);
}

test("reads the whole history from a release that reports progress early, and trusts the others", async () => {
  const revisions = async (version: string) => {
    const seen: number[] = [];
    await earlySource(version).changes(keySpan(utf8("a")), {}, (change) => seen.push(change.modRevision));
    return seen;
  };
  for (const version of ["3.3.27", "3.4.30", "3.5.0", "3.5.12"]) assert.deepEqual(await revisions(version), [2, 4]);
  for (const version of ["3.4.31", "3.5.13", "3.6.0", "3.7.5"]) assert.deepEqual(await revisions(version), []);
});
