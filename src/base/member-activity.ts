/**
 * What a member is doing while it starts or repairs itself, as `GET /etcd-ts/activity` reports it in JSON
 * (docs/internals/self-repair.md). The texts are for humans, and may change.
 */

export const ACTIVITY_PATH = "/etcd-ts/activity";
/**
 * The ALPN protocol that a client offers when it requests the activity, so that a TLS port that is not serving yet can
 * recognize the request.
 */
export const ACTIVITY_ALPN = "etcd-ts-activity";

const ACTIVITY_KINDS = ["starting", "waiting", "joining", "repairing", "restoring"] as const;
export type ActivityKind = (typeof ACTIVITY_KINDS)[number];

/**
 * The state of a member's data. `stored`: the member runs on data from an earlier run. `unusable`: the member must move
 * its data aside and rejoin.
 */
const DATA_STATES = ["none", "restored", "stored", "damaged-database", "unusable"] as const;
export type DataState = (typeof DATA_STATES)[number];

export interface Activity {
  readonly kind: ActivityKind;
  /** The current step, as a clause that starts with the word "it", meaning the member. */
  readonly step: string;
  readonly stepSeconds: number;
  /** The reason why the step is blocked, if it is. */
  readonly obstacle?: string | undefined;
  /** How long the member has been blocked, even if the obstacle has changed in the meantime. */
  readonly blockedSeconds?: number | undefined;
  /** The advice that the member has logged for resolving the obstacle. */
  readonly nextStep?: string | undefined;
  /** The state of the data in the member's data directory. */
  readonly data?: DataState | undefined;
  /** The cluster ID. Set only once the member runs on its data. */
  readonly clusterId?: string | undefined;
  /** The number of voters in the member list or, without one, in --initial-cluster. */
  readonly voters?: number | undefined;
}

export interface JoinCertificate {
  readonly serial: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

export interface ActivityReport {
  readonly name: string;
  readonly release: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** What the member is busy with. Absent if it is serving normally. */
  readonly activity?: Activity | undefined;
  /** True if the member runs on data from an earlier run or a restore, in which the peer URLs may be out of date. */
  readonly isRestarted?: boolean | undefined;
  /** True if the member has --initial-cluster-state=auto. */
  readonly isAuto?: boolean | undefined;
  /** True if the member has --backup-url. */
  readonly hasBackupUrl?: boolean | undefined;
  /**
   * The client certificate with which the member joins a cluster (--join-cert). It is reported here because no port
   * presents it in a handshake.
   */
  readonly joinCertificate?: JoinCertificate | undefined;
  /** How long the member has been serving clients. Absent until its client port serves. */
  readonly servingSeconds?: number | undefined;
  /**
   * The member list. Present only in the first report of a client port, and only while that member has no leader: no
   * client can then log in to call MemberList.
   */
  readonly memberList?: readonly ListedMember[] | undefined;
}

export interface ListedMember {
  readonly id: string;
  /** The member's name. Empty until the member has started. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

const TEXT_LENGTH_MAX = 1000;

/**
 * Parses the response of `GET /etcd-ts/activity`. The first report is the responder's own, and the rest are its peers'.
 * Returns an empty list for any other text.
 */
export function parseActivityPage(text: string): ActivityReport[] {
  let members: unknown;
  try {
    members = JSON.parse(text)?.members;
  } catch {
    return [];
  }
  return Array.isArray(members) ? members.flatMap((member) => parseReport(member) ?? []) : [];
}

function parseReport(json: unknown): ActivityReport | undefined {
  const fields = fieldsOf(json);
  const [name, release] = [textOf(fields.name), textOf(fields.release)];
  if (name === undefined || release === undefined) return undefined;
  return {
    name,
    release,
    peerUrls: textsOf(fields.peerUrls),
    clientUrls: textsOf(fields.clientUrls),
    activity: parseActivity(fields.activity),
    isRestarted: fields.isRestarted === true,
    isAuto: fields.isAuto === true,
    hasBackupUrl: fields.hasBackupUrl === true,
    joinCertificate: parseCertificate(fields.joinCertificate),
    servingSeconds: numberOf(fields.servingSeconds),
    ...(Array.isArray(fields.memberList) && { memberList: fields.memberList.flatMap(parseMember) }),
  };
}

function parseMember(json: unknown): ListedMember[] {
  const fields = fieldsOf(json);
  const id = textOf(fields.id);
  if (id === undefined || !/^[\da-f]{1,16}$/.test(id)) return [];
  const urls = { peerUrls: textsOf(fields.peerUrls), clientUrls: textsOf(fields.clientUrls) };
  return [{ id, name: textOf(fields.name) ?? "", isLearner: fields.isLearner === true, ...urls }];
}

function parseActivity(json: unknown): Activity | undefined {
  const fields = fieldsOf(json);
  const step = textOf(fields.step);
  if (step === undefined) return undefined;
  return {
    // Fall back to "starting" for an unknown kind, which a later release may report.
    kind: ACTIVITY_KINDS.find((kind) => kind === fields.kind) ?? "starting",
    step,
    stepSeconds: numberOf(fields.stepSeconds) ?? 0,
    obstacle: textOf(fields.obstacle),
    blockedSeconds: numberOf(fields.blockedSeconds),
    nextStep: textOf(fields.nextStep),
    data: DATA_STATES.find((state) => state === fields.data),
    clusterId: textOf(fields.clusterId),
    voters: numberOf(fields.voters),
  };
}

function parseCertificate(json: unknown): JoinCertificate | undefined {
  const fields = fieldsOf(json);
  const notAfterMs = numberOf(fields.notAfterMs);
  if (notAfterMs === undefined) return undefined;
  return { serial: textOf(fields.serial) ?? "", notBeforeMs: numberOf(fields.notBeforeMs) ?? 0, notAfterMs };
}

function fieldsOf(json: unknown): Readonly<Record<string, unknown>> {
  return typeof json === "object" && json !== null ? (json as Record<string, unknown>) : {};
}

function textOf(json: unknown): string | undefined {
  return typeof json === "string" ? json.slice(0, TEXT_LENGTH_MAX) : undefined;
}

function textsOf(json: unknown): string[] {
  return Array.isArray(json) ? json.flatMap((each) => textOf(each) ?? []) : [];
}

function numberOf(json: unknown): number | undefined {
  return typeof json === "number" && json >= 0 ? json : undefined;
}
