/**
 * The markers: what etcd-ts stores in a data directory beside etcd's files, and what etcd ignores. All but two are
 * fields of the member's record, one file that is replaced atomically. The WAL mark (`member/wal-mark`) records how far
 * the WAL has reached, so that a start can detect lost entries. It has its own file because it is overwritten every
 * second, and the list of repairs because it describes the disk, and outlasts the member's data.
 * `recovery/markers/marker-file.ts` adds the checksums. Each reader returns undefined for a value that no release has
 * written.
 */
import { idHex } from "../../base/bytes.ts";
import { isJsonObject, type ParsedJson, parseBigJson } from "../../base/text/big-json.ts";
import type { WalMark } from "../../etcd/state/apply/log-outline.ts";
import { parseIdHex } from "../../etcd/state/membership/member.ts";
import type { Repair, RepairMethod } from "./repair-plan.ts";

export const SET_ASIDE_FOLDER = "set-aside";
/**
 * Matches the numbered folders in SET_ASIDE_FOLDER, to which a restore into an existing data directory moves the old
 * data.
 */
export const RESTORE_FOLDER: RegExp = /^restore-([1-9]\d{0,8})$/;

/**
 * The value of `heldIndex` once the leader has shown that the WAL lacks entries which this member had acknowledged. A
 * later leader could not detect that, so the result must be persisted.
 */
export const LOST: number = Number.MAX_SAFE_INTEGER;

/** The new cluster on which the initial members have agreed. */
export interface BootstrapProposal {
  readonly token: string;
  /** The point in the backup archive that all members restore. Empty if the cluster starts without data. */
  readonly restorePoint: string;
}

/** A member of the cluster that a standby follows. */
export interface SourceMember {
  readonly id: bigint;
  readonly isLearner: boolean;
  /** The client URLs that the member advertises. They may be unreachable from the standby. */
  readonly clientUrls: readonly string[];
  /** The URLs at which this member has responded to the standby. No two members share a URL. */
  readonly reachedUrls: readonly string[];
}

/** How much of its read budget a standby has used. */
export interface Budget {
  /** The read debt, in reads of the whole database. A snapshot counts as one read. */
  readonly reads: number;
  /** The debt of time with a snapshot stream open. A running snapshot is charged in advance up to its deadline. */
  readonly openMs: number;
  /** The Unix time at which `reads` and `openMs` were computed. */
  readonly atMs: number;
  /** The deadline of the running snapshot as a Unix time, or 0 if there is none. */
  readonly deadlineMs: number;
  /** The factor by which a slow link or disk stretches the deadline of a snapshot; at least 1. */
  readonly slowness: number;
}

export const UNUSED_BUDGET: Budget = { reads: 0, openMs: 0, atMs: 0, deadlineMs: 0, slowness: 1 };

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
}

/** Records that the member's data was set aside, and why. It is kept until the member serves clients again. */
export interface AsideRecord {
  /** The name of the folder in SET_ASIDE_FOLDER that holds the data. */
  readonly folder: string;
  /**
   * - `rejoin`: the member replaces itself in its running cluster.
   * - `removal`: its cluster has removed it, and it joins again as a new member.
   * - `restore`: the only member restores its backup.
   * - `reset`: the operator has discarded a standby's copy.
   */
  readonly cause: (typeof ASIDE_CAUSES)[number];
  /** True while the move may be incomplete. */
  readonly isMoving: boolean;
}

/** Where the member ran when it last caught up with its cluster. A start that finds itself elsewhere has doubts. */
export interface Claim {
  /** The `FileStat.identity` of the record itself and of `member/snap`, separated by a space. */
  readonly files: string;
  /** The `FileStat.identity` of the database. Absent or empty if unknown. */
  readonly database?: string | undefined;
  /** The addresses at which the member listened for peers, and that it advertised. Empty if unknown. */
  readonly address: string;
  /** The peer URLs in --initial-cluster. */
  readonly listedUrls: readonly string[];
  /** Set by a clean stop: its Unix time, and the last index of the WAL. */
  readonly stop?: { readonly timeMs: number; readonly index: number } | undefined;
}

/**
 * Records that the member began without a Raft log of its cluster, and has not caught up since. If it has run under
 * this ID before, it has forgotten what it acknowledged.
 */
export interface NewcomerRecord {
  /** If a peer has reported that this ID has run before, the voters that this peer knew. Otherwise empty. */
  readonly formerVoters: readonly bigint[];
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
 * Records that the data is, or was, the copy that a standby keeps of another cluster, called the source
 * (`features/standby`).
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
   * the source starts a new Raft log, as in a restore. See `features/standby/rules/source-evidence.ts`.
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
  /** True if the source had authentication enabled when it last responded. Undefined if that is unknown. */
  readonly hasUsers: boolean | undefined;
  /**
   * The `AccessLevel` (`wire/tls/standby-access.ts`) with which the source was last read. Undefined if etcd-ts 0.5.0
   * read it, or the record was damaged.
   */
  readonly accessLevel: number | undefined;
  /** The source's last known revision. It is stored so that the standby's status can show it after a restart. */
  readonly sourceRevision: number;
  /** The Unix time at which the copy was last up to date. It is stored so that the lag is known after a restart. */
  readonly currentMs: number;
}

const ASIDE_CAUSES = ["rejoin", "removal", "restore", "reset"] as const;
const PROOF_CAUSES = ["restored", "copied", "replaced"] as const;
const COPY_SIGNS = ["created", "renumbered", "moved"] as const;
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
  hasUsers: undefined,
  accessLevel: undefined,
  sourceRevision: 0,
  currentMs: 0,
};

/** The fields of the member's record. */
export interface RecordValues {
  readonly claim: Claim;
  /**
   * Why the files count as a copy, until the member has caught up. `created`: they were created after the claim.
   * `renumbered`: their inode numbers have changed, on a file system without creation times. `moved`: a peer has
   * confirmed that the member has not run on other files (`absence.ts`), or the only member has raised its revision.
   */
  readonly copy: (typeof COPY_SIGNS)[number];
  /** Set if the only voter has started on a copy that lacks writes of its original, until it has caught up. */
  readonly rewound: true;
  /** Why the member has yet to prove that it holds the same state as its peers. */
  readonly unproven: (typeof PROOF_CAUSES)[number];
  readonly newcomer: NewcomerRecord;
  /** The member's ID, if its last start had --force-new-cluster. */
  readonly forced: bigint;
  readonly bootstrap: BootstrapRecord;
  readonly rejoin: RejoinRecord;
  readonly aside: AsideRecord;
  readonly incarnation: IncarnationRecord;
  readonly follow: FollowRecord;
  /** The member's ID, if the NOSPACE alarm was raised by its quota and not by an operator. */
  readonly quotaAlarm: bigint;
  /**
   * The Kubernetes resources whose writes are rejected because they filled the database, as JSON. See
   * `features/quota/blame-file.ts`.
   */
  readonly quotaBlame: string;
  /** Records where the data came from, for the backup archive, as JSON. See `recovery/backup/lineage/origin.ts`. */
  readonly origin: string;
}

export type MemberRecord = { readonly [Name in keyof RecordValues]?: RecordValues[Name] | undefined };

/** The markers that have a file of their own. */
export interface FileValues {
  readonly walMark: WalMark;
  readonly repairs: { readonly repairs: readonly Repair[] };
}

export type MarkerValues = RecordValues & FileValues;

/** The path of the member's record, relative to the data directory. */
export const RECORD_PATH = "member/record.json";

type JsonObject = { readonly [key: string]: ParsedJson | undefined };
type Reader<T> = (value: ParsedJson) => T | undefined;

export const RECORD_FIELDS: { readonly [Name in keyof RecordValues]: Reader<RecordValues[Name]> } = {
  claim: object(({ files, database, address = "", listedUrls, stop }) =>
    typeof files === "string" && typeof address === "string"
      ? {
          files,
          address,
          listedUrls: textsOf(listedUrls),
          ...stopOf(stop),
          ...(typeof database === "string" && { database }),
        }
      : undefined,
  ),
  copy: (value) => COPY_SIGNS.find((each) => each === value),
  rewound: (value) => (value === true ? value : undefined),
  unproven: (value) => PROOF_CAUSES.find((each) => each === value),
  newcomer: object((fields) => ({ formerVoters: idsOf(fields.formerVoters) })),
  forced: idOf,
  bootstrap: object((fields) => {
    const proposal = proposalFromJson(fields.proposal);
    return proposal && { proposal, hasRun: fields.hasRun !== false };
  }),
  rejoin: object((fields) => {
    const clusterId = idOf(fields.clusterId);
    const ids = { formerIds: idsOf(fields.formerIds), unalarmedIds: idsOf(fields.unalarmedIds) };
    return clusterId === undefined ? undefined : { clusterId, peerUrls: textsOf(fields.peerUrls), ...ids };
  }),
  aside: object(({ folder, cause: given, isMoving }) => {
    const cause = ASIDE_CAUSES.find((each) => each === given);
    return cause && typeof folder === "string" ? { folder, cause, isMoving: isMoving === true } : undefined;
  }),
  incarnation: object((fields) => {
    const [clusterId, memberId] = [idOf(fields.clusterId), idOf(fields.memberId)];
    if (typeof fields.incarnation !== "string" || clusterId === undefined || memberId === undefined) return undefined;
    return { incarnation: fields.incarnation, clusterId, memberId, isRemoved: fields.isRemoved === true };
  }),
  follow: object((fields): FollowRecord | undefined => {
    const [phase, sourceId] = [FOLLOW_PHASES.find((each) => each === fields.phase), idOf(fields.sourceId)];
    if (phase === undefined || sourceId === undefined || typeof fields.reason !== "string") return undefined;
    const names = ["term", "surplus", "voters", "authRevision", "sourceRevision", "currentMs"] as const;
    const numbers = Object.fromEntries(names.map((name) => [name, Number(fields[name] ?? 0)]));
    const token = typeof fields.token === "string" ? fields.token : "";
    const [members, budget] = [itemsOf(fields.members).flatMap(sourceMemberOf), budgetOf(fields.budget)];
    const hasUsers = typeof fields.hasUsers === "boolean" ? fields.hasUsers : undefined;
    const accessLevel = typeof fields.accessLevel === "number" ? fields.accessLevel : undefined;
    return {
      ...NO_SOURCE,
      ...numbers,
      phase,
      sourceId,
      token,
      reason: fields.reason,
      members,
      budget,
      hasUsers,
      accessLevel,
    };
  }),
  quotaAlarm: idOf,
  quotaBlame: jsonText,
  origin: jsonText,
};

interface FileFormat<T> {
  /** The path relative to the data directory. */
  readonly path: string;
  parse(text: string): T | undefined;
  format(value: T): string;
}

export const MARKER_FILES: { readonly [Name in keyof FileValues]: FileFormat<FileValues[Name]> } = {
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
  repairs: {
    path: `${SET_ASIDE_FOLDER}/repairs.json`,
    parse(text) {
      const fields = parseObject(text);
      const repairs = itemsOf(fields?.repairs).flatMap((item) =>
        isJsonObject(item) && typeof item.timeMs === "number" && typeof item.method === "string"
          ? [{ timeMs: item.timeMs, method: item.method as RepairMethod }]
          : [],
      );
      return fields && { repairs };
    },
    format: markerJson,
  },
};

/** Formats a marker as JSON. IDs are stored as hexadecimal strings. */
export function markerJson(value: object): string {
  return JSON.stringify(value, (_key, each: unknown) => (typeof each === "bigint" ? idHex(each) : each));
}

export function parseObject(text: string): JsonObject | undefined {
  const parsed = parseBigJson(text);
  return parsed.ok && isJsonObject(parsed.value) ? parsed.value : undefined;
}

export function proposalFromJson(value: ParsedJson | undefined): BootstrapProposal | undefined {
  if (value === undefined || !isJsonObject(value)) return undefined;
  const { token, restorePoint } = value;
  return typeof token === "string" && typeof restorePoint === "string" ? { token, restorePoint } : undefined;
}

function stopOf(value: ParsedJson | undefined): Pick<Claim, "stop"> {
  if (value === undefined || !isJsonObject(value)) return {};
  const { timeMs, index } = value;
  return typeof timeMs === "number" && typeof index === "number" ? { stop: { timeMs, index } } : {};
}

function sourceMemberOf(value: ParsedJson): SourceMember | [] {
  if (!isJsonObject(value)) return [];
  const id = idOf(value.id);
  const urls = { clientUrls: textsOf(value.clientUrls), reachedUrls: textsOf(value.reachedUrls) };
  return id === undefined ? [] : { id, isLearner: value.isLearner === true, ...urls };
}

function budgetOf(value: ParsedJson | undefined): Budget {
  if (value === undefined || !isJsonObject(value)) return UNUSED_BUDGET;
  const numbers = Object.entries(UNUSED_BUDGET).map(([name, unused]) => [name, Number(value[name] ?? unused)] as const);
  return { ...UNUSED_BUDGET, ...Object.fromEntries(numbers) };
}

function object<T>(read: (fields: JsonObject) => T | undefined): Reader<T> {
  return (value) => (isJsonObject(value) ? read(value) : undefined);
}

function jsonText(value: ParsedJson): string | undefined {
  return typeof value === "string" && parseBigJson(value).ok ? value : undefined;
}

function idsOf(list: ParsedJson | undefined): bigint[] {
  return itemsOf(list).flatMap((item) => idOf(item) ?? []);
}

function textsOf(list: ParsedJson | undefined): string[] {
  return itemsOf(list).filter((item) => typeof item === "string");
}

function idOf(value: ParsedJson | undefined): bigint | undefined {
  return typeof value === "string" ? parseIdHex(value) : undefined;
}

function itemsOf(value: ParsedJson | undefined): readonly ParsedJson[] {
  return Array.isArray(value) ? (value as readonly ParsedJson[]) : [];
}
