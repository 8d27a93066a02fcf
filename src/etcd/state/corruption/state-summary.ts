/**
 * A summary of a member's replicated state. Members that have applied the same Raft entries to the same data have equal
 * summaries (ADR 0067). Taking one reads no key and no lease.
 *
 * Two things are left out because correct members may differ in them: a lease's TTL, which each member raises to its
 * own minimum, and password hashes, which each member of etcd 3.4 salted by itself.
 *
 * Members of different releases compare their summaries, so the value of a field must never change for a given state.
 */
import { utf8 } from "../../../base/bytes.ts";
import type { Crc32c } from "../../../base/crc32c.ts";
import { Permission } from "../../../base/proto/generated/auth.ts";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import { isJsonObject, type ParsedJson } from "../../../base/text/big-json.ts";
import type { AlarmStore } from "../alarm/alarm-store.ts";
import type { AuthStore } from "../auth/auth-store.ts";
import type { Lessor } from "../lease/lessor.ts";
import type { Store } from "../mvcc/store.ts";

export interface StateSummary {
  readonly revision: number;
  /** 0 before the first compaction. */
  readonly compactRevision: number;
  /** The size of the newest revisions of all keys. */
  readonly liveBytes: number;
  /** A hash of every readable revision. It needs a scan of the database, so it is 0 unless it was requested. */
  readonly keyHash: number;
  readonly leaseHash: number;
  readonly authHash: number;
  readonly alarmHash: number;
}

/** Asks a member for its summary as it was right after the Raft entry at `index`, which is a member's publication. */
export interface SummaryRequest {
  readonly index: number;
  readonly hashesKeys: boolean;
}

/**
 * - `behind`: the member has not applied the entry yet.
 * - `gone`: it has restarted, installed a snapshot or compacted since. A later publication can be compared.
 */
export type SummaryResponse = StateSummary | "behind" | "gone";

/** The fields of a summary, and what each stands for in a message. */
const PARTS: Readonly<Record<keyof StateSummary, string>> = {
  revision: "keys",
  compactRevision: "keys",
  liveBytes: "keys",
  keyHash: "keys",
  leaseHash: "leases",
  authHash: "users and roles",
  alarmHash: "alarms",
};
const FIELDS = Object.keys(PARTS) as (keyof StateSummary)[];

interface ReplicatedState {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly auth: AuthStore;
  readonly alarms: AlarmStore;
}

/** Must be called between two entries. */
export function summarize({ store, lessor, auth, alarms }: ReplicatedState, crc32c: Crc32c): StateSummary {
  const hash = (value: unknown): number => crc32c(utf8(JSON.stringify(value)), 0) >>> 0;
  const permissionHash = (permission: Permission): number => crc32c(Permission.encode(permission), 0) >>> 0;
  const users = auth.userNames().map((name) => [name, auth.userRoles(name)]);
  const roles = auth.roleNames().map((name) => [name, auth.rolePermissions(name)?.map(permissionHash).sort()]);
  const raised = alarms.get(AlarmType.NONE).map(({ memberID, alarm }) => `${memberID} ${alarm}`);
  return {
    revision: store.revision,
    compactRevision: Math.max(store.compactRevision, 0),
    liveBytes: store.usage.liveBytes,
    keyHash: 0,
    leaseHash: hash([lessor.size, String(lessor.idChecksum)]),
    authHash: hash([auth.enabled, auth.revision, users, roles]),
    alarmHash: hash(raised.sort()),
  };
}

/** Names the parts of the state in which two summaries differ, such as "keys" and "leases". */
export function differingParts(summaries: readonly [StateSummary, StateSummary]): string[] {
  const [a, b] = summaries;
  return [...new Set(FIELDS.filter((field) => a[field] !== b[field]).map((field) => PARTS[field]))];
}

/** Returns a text that is equal for equal summaries. */
export function summaryText(summary: StateSummary): string {
  return FIELDS.map((field) => summary[field]).join();
}

/** Returns undefined if `json` is not a {@link SummaryResponse}. */
export function parseSummaryResponse(json: ParsedJson | undefined): SummaryResponse | undefined {
  if (json === "behind" || json === "gone") return json;
  if (json === undefined || !isJsonObject(json)) return undefined;
  return FIELDS.every((field) => typeof json[field] === "number")
    ? ({ ...json } as unknown as StateSummary)
    : undefined;
}

/** Asks a member whether its records at these revisions have this SHA-256. */
export interface RecordsRequest {
  readonly revisions: readonly (readonly [main: number, sub: number])[];
  readonly digest: string;
}

/**
 * Why a leader sends no snapshot.
 * - `contradicted`: the receiver's keys are not the past of the leader's.
 * - `unconfirmed`: the leader's data differs from a voter's, or has yet to be confirmed.
 */
export type SnapshotRefusal = "contradicted" | "unconfirmed";
