/** The data at each revision, computed from the writer's requests alone, and the same view of a running member. */
import { createHash } from "node:crypto";
import type { EtcdClient, KeyValue } from "../../src/client/index.ts";

/** A put, or without `value` a deletion. */
export interface Change {
  readonly key: string;
  readonly value?: string;
  readonly lease?: bigint;
}

/** Sorted lists, so that `deepEqual` shows what differs. */
export interface Data {
  readonly revision: number;
  readonly keys: readonly string[];
  readonly leases: readonly string[];
  readonly users: readonly string[];
}

type Stored = Pick<KeyValue, "key" | "value" | "createRevision" | "modRevision" | "version" | "lease">;

interface Revision {
  readonly changes: readonly Change[];
  readonly leases: readonly bigint[];
  readonly users: readonly string[];
}

const FIRST_WRITE = 2;

export class ExpectedData {
  /** These two change without a revision. Each revision keeps a copy. */
  readonly leases: Set<bigint> = new Set();
  readonly users: Set<string> = new Set();
  readonly #revisions: Revision[] = [];

  get revision(): number {
    return FIRST_WRITE - 1 + this.#revisions.length;
  }

  append(changes: readonly Change[]): void {
    this.#revisions.push({ changes, leases: [...this.leases], users: [...this.users] });
  }

  /** In the order in which a revocation deletes them. */
  keysOf(lease: bigint): string[] {
    const stored = this.#replay(this.revision).stored.filter((kv) => kv.lease === lease);
    return stored.map(({ key }) => key).sort();
  }

  /** What a watch from the first revision reports. */
  events(): string[] {
    return this.#replay(this.revision).events;
  }

  at(revision: number): Data {
    const { leases, users } = this.#revisions[revision - FIRST_WRITE]!;
    const { stored } = this.#replay(revision);
    return {
      revision,
      keys: stored.map(describe).sort(),
      leases: leases
        .map((id) =>
          describeLease(
            id,
            stored.filter((kv) => kv.lease === id).map(({ key }) => key),
          ),
        )
        .sort(),
      users: [...users].sort(),
    };
  }

  #replay(last: number): { stored: Stored[]; events: string[] } {
    const stored = new Map<string, Stored>();
    const events: string[] = [];
    for (let modRevision = FIRST_WRITE; modRevision <= last; modRevision++) {
      for (const { key, value, lease = 0n } of this.#revisions[modRevision - FIRST_WRITE]!.changes) {
        if (value === undefined) {
          if (stored.delete(key)) events.push(describeDeletion({ key, modRevision }));
          continue;
        }
        const { createRevision = modRevision, version = 0 } = stored.get(key) ?? {};
        const kv = { key, value, lease, createRevision, modRevision, version: version + 1 };
        stored.set(key, kv);
        events.push(describe(kv));
      }
    }
    return { stored: [...stored.values()], events };
  }
}

/** The client must have one endpoint, and nobody may write meanwhile. */
export async function readData(client: EtcdClient): Promise<Data> {
  const { revision } = (await client.range({ prefix: "" }, { limit: 1 })).header;
  const keys: string[] = [];
  for await (const kv of client.entries({ prefix: "" }, { revision })) keys.push(describe(kv));
  const leases: string[] = [];
  for (const id of await client.leases.list()) {
    const attached = (await client.leases.timeToLive(id, { keys: true })).keys;
    leases.push(
      describeLease(
        id,
        attached.map((key) => Buffer.from(key).toString()),
      ),
    );
  }
  return { revision, keys: keys.sort(), leases: leases.sort(), users: [...(await client.auth.users())].sort() };
}

export function describe({ key, value, createRevision, modRevision, version, lease }: Stored): string {
  const shown = value.length > 100 ? createHash("sha1").update(value).digest("hex") : value;
  return `${key}=${shown} at ${modRevision}, created at ${createRevision}, version ${version}, lease ${lease}`;
}

export function describeDeletion({ key, modRevision }: Pick<Stored, "key" | "modRevision">): string {
  return `${key} deleted at ${modRevision}`;
}

function describeLease(id: bigint, keys: string[]): string {
  return `${id}: ${keys.sort().join(" ")}`;
}
