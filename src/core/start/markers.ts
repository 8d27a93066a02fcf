/**
 * Our own small files in a data directory, which etcd ignores: their places and contents. `storage/marker-file.ts` adds
 * the checksums. A parser returns undefined for a text that no release has written.
 */
import { idHex } from "../../base/bytes.ts";
import { isJsonObject, type ParsedJson, parseBigJson } from "../../base/text/big-json.ts";
import { type Budget, UNUSED_BUDGET } from "../follow/source-budget.ts";
import type { SourceMember } from "../follow/source-members.ts";
import type { BootstrapProposal } from "../membership/bootstrap-step.ts";
import { parseIdHex } from "../membership/member.ts";
import type { Repair, RepairMethod } from "../repair/repair-plan.ts";

export const SET_ASIDE_FOLDER = "set-aside";
/** The numbered folders in it that a one-step restore moves old data to. */
export const RESTORE_FOLDER: RegExp = /^restore-([1-9]\d{0,8})$/;

/** A lost write at the end of the WAL looks like its end. The mark shows that there was more. */
export interface WalMark {
  readonly memberId: bigint;
  /** A committed entry that the WAL has held, or {@link LOST}. */
  readonly heldIndex: number;
  /** The database came from a peer at this index, so it may be ahead of the WAL up to here. */
  readonly receivedIndex: number;
  /** Not 0 if the WAL may have lost entries, at least up to this one, and the member has not caught up since. */
  readonly doubtIndex: number;
}

/** The leader has shown that entries are missing. A later leader could not, so the verdict has to last. */
export const LOST: number = Number.MAX_SAFE_INTEGER;

/** The proposal that a member has accepted. It stays until the new cluster has a quorum. */
export interface BootstrapRecord {
  readonly proposal: BootstrapProposal;
  /** The member may have voted. Without its log, it must not start from this proposal again. */
  readonly hasRun: boolean;
}

/**
 * What a member knows of its cluster between two identities. It is written before the member changes the cluster or
 * moves its data, and stays until it votes again and the alarms of its earlier identities have ended.
 */
export interface RejoinRecord {
  readonly clusterId: bigint;
  /** Of the other members, which --initial-cluster may not list. */
  readonly peerUrls: readonly string[];
  /** Earlier identities of this member. */
  readonly formerIds: readonly bigint[];
  /** Those of them whose data showed that their quota had raised no alarm. */
  readonly unalarmedIds: readonly bigint[];
  /** The number of the folder that holds the data that was set aside; 0 if there is none. */
  readonly asideNumber: number;
  /** The data may not have reached that folder yet. */
  readonly isMoving: boolean;
  /** That data is a removed member's, and so no reason to wait for its cluster. */
  readonly wasRemoved?: boolean;
}

/** The last --join-incarnation in which the data was a member's. Empty if the data is older than the flag. */
export interface IncarnationRecord {
  readonly incarnation: string;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly isRemoved: boolean;
}

/** The data is a copy of another cluster (`server/cluster/follow`), or was one. */
export interface FollowRecord {
  /** `stopped`: the source conflicts with the copy. `discarded`: the operator has then given the copy up. */
  readonly phase: (typeof FOLLOW_PHASES)[number];
  readonly reason: string;
  /** The follower's own cluster token. A first start that was cut short is repeated with it. */
  readonly token: string;
  /** The source's cluster ID; 0 if unknown. */
  readonly sourceId: bigint;
  /** Lower bounds for as long as the source keeps its log: see `core/follow/source-evidence.ts`. */
  readonly term: number;
  readonly surplus: number;
  /** How many the source has. */
  readonly voters: number;
  /** Empty in a record of etcd-ts 0.4.0, which has no budget either. */
  readonly members: readonly SourceMember[];
  readonly budget: Budget;
  /** Of the source's users, when they were last copied. */
  readonly authRevision: number;
  /**
   * For the status after a restart: the source's last revision, and the Unix time at which the copy was last current.
   */
  readonly sourceRevision: number;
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
  /** The identities that this file and `member/snap` had when it was written. They differ in a copy. */
  readonly identity: string;
  /** The member whose last start had --force-new-cluster. */
  readonly forced: bigint;
  readonly bootstrap: BootstrapRecord;
  readonly rejoin: RejoinRecord;
  readonly incarnation: IncarnationRecord;
  readonly follow: FollowRecord;
  /** The file outlives the member's ID. */
  readonly repairs: { readonly repairs: readonly Repair[] };
  /** The member whose quota, not an operator, raised NOSPACE. */
  readonly quotaAlarm: bigint;
  /** JSON, see `server/jobs/space/blame-file.ts`. */
  readonly quotaBlame: string;
  /** JSON, see `backup/lineage/origin.ts`. */
  readonly origin: string;
}

interface Format<T> {
  /** Within the data directory. */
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

/** IDs are stored as hexadecimal strings. */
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
