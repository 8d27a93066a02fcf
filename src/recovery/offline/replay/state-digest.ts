/** Digests of the client-visible state of a database, for comparing a replay with a member's own snapshot. */
import { createHash } from "node:crypto";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { loadAuthRevision, loadUsers } from "../../../etcd/state/auth/auth-records.ts";
import { readLeaseRecords } from "../../../etcd/state/lease/lease-record.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { FROM_KEY } from "../../../etcd/state/mvcc/ordered-keys.ts";
import type { Store } from "../../../etcd/state/mvcc/store.ts";

export type StateDigest = Readonly<Record<"keys" | "leases" | "users" | "roles", string>>;

/**
 * Computes the digests. It omits data that may differ between healthy members: password salts, and TTLs raised to a
 * member's own minimum.
 */
export function stateDigest(store: Store): StateDigest {
  const { backend, revision } = store;
  return {
    keys: digestOf((add) => {
      add(`${revision} ${store.compactRevision}`);
      store.index.scan("\0", FROM_KEY, Number.POSITIVE_INFINITY, ({ key }) => add(store.get(key, revision) ?? ""));
    }),
    leases: digestOf((add) => {
      for (const records of readLeaseRecords(backend, 1000)) for (const { id } of records) add(`${id} `);
    }),
    users: digestOf((add) => {
      add(String(loadAuthRevision(backend)));
      for (const [name, { roles }] of loadUsers(backend)) add(JSON.stringify([name, roles]));
    }),
    roles: digestOf((add) => backend.scan(Bucket.AuthRoles, EMPTY_BYTES, undefined, (_name, role) => add(role))),
  };
}

function digestOf(feed: (add: (data: Uint8Array | string) => void) => void): string {
  const hash = createHash("sha256");
  feed((data) => void hash.update(data));
  return hash.digest("hex");
}
