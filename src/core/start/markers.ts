/**
 * The paths and formats of the marker files: small files that etcd-ts keeps in a data directory, and that etcd ignores.
 * `storage/marker-file.ts` adds the checksums. Each parser returns undefined for text that no release has written.
 */
import { idHex } from "../../base/bytes.ts";
import { isJsonObject, type ParsedJson, parseBigJson } from "../../base/text/big-json.ts";
import { type Budget, UNUSED_BUDGET } from "../follow/source-budget.ts";
import type { SourceMember } from "../follow/source-members.ts";
import type { BootstrapProposal } from "../membership/bootstrap-step.ts";
import { parseIdHex } from "../membership/member.ts";
import type { Repair, RepairMethod } from "../repair/repair-plan.ts";

export const SET_ASIDE_FOLDER = "set-aside";
/**
 * Matches the numbered folders in SET_ASIDE_FOLDER, to which a restore into an existing data directory moves the old
 * data.
 */
export const RESTORE_FOLDER: RegExp = /^restore-([1-9]\d{0,8})$/;

/**
 * Records how far the WAL has reached. A WAL that has lost its last writes looks complete, and only this mark shows
 * that it had more entries.
 */
export interface WalMark {
  readonly memberId: bigint;
  /** The index of a committed entry that the WAL has contained, or {@link LOST}. */
  readonly heldIndex: number;
  /**
   * The index of a database that was received from a peer. Up to this index, the database may legitimately be ahead of
   * the WAL.
   */
  readonly receivedIndex: number;
  /**
   * Non-zero if the WAL may have lost entries, at least up to this index, and the member has not caught up with a
   * leader since.
   */
  readonly doubtIndex: number;
}

/**
 * The value of `heldIndex` once the leader has shown that the WAL lacks entries which this member had acknowledged. A
 * later leader could not detect that, so the result must be persisted.
 */
export const LOST: number = Number.MAX_SAFE_INTEGER;

/**
 * The proposal for a new cluster that this member has accepted. The record is kept until the new cluster has a quorum.
 */
export interface BootstrapRecord {
  readonly proposal: BootstrapProposal;
  /**
   * True once the member has run, and so may have voted. If it then loses its WAL, it must not start from this proposal
   * again.
   */
  readonly hasRun: boolean;
}

/**
 * What a member knows about its cluster while it changes from an old member ID to a new one. The record is written
 * before the member changes the cluster's membership or moves its data. It is kept until the member votes again and the
 * alarms of its former IDs are cleared.
 */
export interface RejoinRecord {
  readonly clusterId: bigint;
  /** The peer URLs of the other members. --initial-cluster does not necessarily list them. */
  readonly peerUrls: readonly string[];
  /** The IDs that this member had before. */
  readonly formerIds: readonly bigint[];
  /**
   * The former IDs whose data directory had no `quotaAlarm` marker. A NOSPACE alarm under such an ID was raised by an
   * operator and not by the quota, so it is not cleared automatically.
   */
  readonly unalarmedIds: readonly bigint[];
  /** The number of the folder that holds the data that was set aside; 0 if there is none. */
  readonly asideNumber: number;
  /** True while the move of the data to the set-aside folder may be incomplete. */
  readonly isMoving: boolean;
  /**
   * True if the data that was set aside belongs to a removed member. Such data is no reason to wait for the old
   * cluster.
   */
  readonly wasRemoved?: boolean;
}

/**
 * Records the last value of --join-incarnation under which the data belonged to a cluster member. The value is empty if
 * the data is older than the use of that flag.
 */
export interface IncarnationRecord {
  readonly incarnation: string;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly isRemoved: boolean;
}

/**
 * Records that the data is, or was, the copy that a standby (--follow) keeps of another cluster, called the source
 * (`server/cluster/follow`).
 */
export interface FollowRecord {
  /**
   * `stopped`: the source's data conflicts with the copy. `discarded`: the operator has discarded the copy after such a
   * conflict.
   */
  readonly phase: (typeof FOLLOW_PHASES)[number];
  readonly reason: string;
  /** The standby's own cluster token. An interrupted first start is repeated with the same token. */
  readonly token: string;
  /** The source's cluster ID; 0 if unknown. */
  readonly sourceId: bigint;
  /**
   * Lower bounds for the source's Raft term, and for its Raft index minus its revision (`surplus`). They hold unless
   * the source starts a new Raft log, as in a restore. See `core/follow/source-evidence.ts`.
   */
  readonly term: number;
  readonly surplus: number;
  /** The number of voters in the source cluster. */
  readonly voters: number;
  /**
   * The source's members. Empty in a record written by etcd-ts 0.4.0, which has no `budget` (the state of the rate
   * limit on reads from the source) either.
   */
  readonly members: readonly SourceMember[];
  readonly budget: Budget;
  /** The source's auth revision when its users were last copied. */
  readonly authRevision: number;
  /** The source's last known revision. It is stored so that the standby's status can show it after a restart. */
  readonly sourceRevision: number;
  /** The Unix time at which the copy was last up to date. It is stored so that the lag is known after a restart. */
  readonly currentMs: number;
}

const FOLLOW_PHASES = ["following", "stopped", "discarded", "promoted"] as const;

export const NO_SOURCE: FollowRecord = {
  phase: "following",
  reason: "",
  token: "",
  sourceId: 0n,
  term: 0,
  surplus: 0,
  voters: 0,
  members: [],
  budget: UNUSED_BUDGET,
  authRevision: 0,
  sourceRevision: 0,
  currentMs: 0,
};

export interface MarkerValues {
  readonly walMark: WalMark;
  /**
   * The inode numbers and creation times of this marker file and of `member/snap`, at the time of writing. In a copied
   * data directory, the actual values differ.
   */
  readonly identity: string;
  /** The member's ID, if its last start had --force-new-cluster. */
  readonly forced: bigint;
  readonly bootstrap: BootstrapRecord;
  readonly rejoin: RejoinRecord;
  readonly incarnation: IncarnationRecord;
  readonly follow: FollowRecord;
  /** The recent repairs. This file is kept when the member rejoins under a new ID. */
  readonly repairs: { readonly repairs: readonly Repair[] };
  /** The member's ID, if the NOSPACE alarm was raised by its quota and not by an operator. */
  readonly quotaAlarm: bigint;
  /**
   * The Kubernetes resources whose writes are rejected because they filled the database, as JSON. See
   * `server/jobs/space/blame-file.ts`.
   */
  readonly quotaBlame: string;
  /** Records where the data came from, for the backup archive, as JSON. See `backup/lineage/origin.ts`. */
  readonly origin: string;
}

interface Format<T> {
  /** The path relative to the data directory. */
  readonly path: string;
  parse(text: string): T | undefined;
  format(value: T): string;
}

type JsonObject = { readonly [key: string]: ParsedJson | undefined };

export const MARKERS: { readonly [Name in keyof MarkerValues]: Format<MarkerValues[Name]> } = {
  walMark: {
    path: "member/wal-mark",
    parse(text) {
      const [, id, held, received = "0", doubt = "0"] = /^(\w+) (\d+)(?: (\d+) (\d+))?$/.exec(text) ?? [];
      const memberId = idOf(id);
      if (memberId === undefined) return undefined;
      return { memberId, heldIndex: Number(held), receivedIndex: Number(received), doubtIndex: Number(doubt) };
    },
    format: (mark) => `${idHex(mark.memberId)} ${mark.heldIndex} ${mark.receivedIndex} ${mark.doubtIndex}`,
  },
  identity: {
    path: "member/identity",
    parse: (text) => (/^[\w@-]+ [\w@-]+$/.test(text) ? text : undefined),
    format: String,
  },
  forced: { path: "member/forced", parse: idOf, format: idHex },
  bootstrap: json("bootstrap.json", (fields) => {
    const proposal = proposalFromJson(fields.proposal);
    return proposal && { proposal, hasRun: fields.hasRun !== false };
  }),
  rejoin: json("rejoin.json", (fields): RejoinRecord | undefined => {
    const clusterId = idOf(fields.clusterId);
    const ids = (list: ParsedJson | undefined): bigint[] => itemsOf(list).flatMap((item) => idOf(item) ?? []);
    if (clusterId === undefined) return undefined;
    return {
      clusterId,
      peerUrls: itemsOf(fields.peerUrls).filter((item) => typeof item === "string"),
      formerIds: ids(fields.formerIds),
      unalarmedIds: ids(fields.unalarmedIds),
      asideNumber: typeof fields.asideNumber === "number" ? fields.asideNumber : 0,
      isMoving: fields.isMoving === true,
      wasRemoved: fields.wasRemoved === true,
    };
  }),
  incarnation: json("member/incarnation.json", (fields) => {
    const [clusterId, memberId] = [idOf(fields.clusterId), idOf(fields.memberId)];
    if (typeof fields.incarnation !== "string" || clusterId === undefined || memberId === undefined) return undefined;
    return { incarnation: fields.incarnation, clusterId, memberId, isRemoved: fields.isRemoved === true };
  }),
  follow: json("member/follow.json", (fields): FollowRecord | undefined => {
    const [phase, sourceId] = [FOLLOW_PHASES.find((each) => each === fields.phase), idOf(fields.sourceId)];
    if (phase === undefined || sourceId === undefined || typeof fields.reason !== "string") return undefined;
    const names = ["term", "surplus", "voters", "authRevision", "sourceRevision", "currentMs"] as const;
    const numbers = Object.fromEntries(names.map((name) => [name, Number(fields[name] ?? 0)]));
    const token = typeof fields.token === "string" ? fields.token : "";
    const [members, budget] = [itemsOf(fields.members).flatMap(sourceMemberOf), budgetOf(fields.budget)];
    return { ...NO_SOURCE, ...numbers, phase, sourceId, token, reason: fields.reason, members, budget };
  }),
  repairs: json(`${SET_ASIDE_FOLDER}/repairs.json`, (fields): MarkerValues["repairs"] => ({
    repairs: itemsOf(fields.repairs).flatMap((item) =>
      isJsonObject(item) && typeof item.timeMs === "number" && typeof item.method === "string"
        ? [{ timeMs: item.timeMs, method: item.method as RepairMethod }]
        : [],
    ),
  })),
  quotaAlarm: { path: "member/quota-alarm", parse: idOf, format: idHex },
  quotaBlame: jsonText("member/quota-blame"),
  origin: jsonText("member/backup-origin"),
};

export function proposalFromJson(value: ParsedJson | undefined): BootstrapProposal | undefined {
  if (value === undefined || !isJsonObject(value)) return undefined;
  const { token, restorePoint } = value;
  return typeof token === "string" && typeof restorePoint === "string" ? { token, restorePoint } : undefined;
}

function sourceMemberOf(value: ParsedJson): SourceMember | [] {
  if (!isJsonObject(value)) return [];
  const id = idOf(value.id);
  const texts = (list: ParsedJson | undefined): string[] => itemsOf(list).filter((item) => typeof item === "string");
  const urls = { clientUrls: texts(value.clientUrls), reachedUrls: texts(value.reachedUrls) };
  return id === undefined ? [] : { id, isLearner: value.isLearner === true, ...urls };
}

function budgetOf(value: ParsedJson | undefined): Budget {
  if (value === undefined || !isJsonObject(value)) return UNUSED_BUDGET;
  const numbers = Object.entries(UNUSED_BUDGET).map(([name, unused]) => [name, Number(value[name] ?? unused)] as const);
  return { ...UNUSED_BUDGET, ...Object.fromEntries(numbers) };
}

/** The format of a JSON marker file. IDs are stored as hexadecimal strings. */
function json<T>(path: string, read: (fields: JsonObject) => T | undefined): Format<T> {
  return {
    path,
    parse(text) {
      const parsed = parseBigJson(text);
      return parsed.ok && isJsonObject(parsed.value) ? read(parsed.value) : undefined;
    },
    format: (value) => JSON.stringify(value, (_key, each: unknown) => (typeof each === "bigint" ? idHex(each) : each)),
  };
}

function jsonText(path: string): Format<string> {
  return { path, parse: (text) => (parseBigJson(text).ok ? text : undefined), format: (text) => text };
}

function idOf(value: ParsedJson | undefined): bigint | undefined {
  return typeof value === "string" ? parseIdHex(value) : undefined;
}

function itemsOf(value: ParsedJson | undefined): readonly ParsedJson[] {
  return Array.isArray(value) ? (value as readonly ParsedJson[]) : [];
}
