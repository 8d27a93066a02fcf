/**
 * What a member is doing while it starts or repairs itself, as `GET /etcd-ts/activity` reports it in JSON
 * (docs/internals/self-repair.md). The texts are for people, and may change.
 */

export const ACTIVITY_PATH = "/etcd-ts/activity";
/** Offered in the TLS handshake of that request, so that a port which does not serve yet can recognize it. */
export const ACTIVITY_ALPN = "etcd-ts-activity";

export const ACTIVITY_KINDS = ["starting", "waiting", "joining", "repairing", "restoring"] as const;
export type ActivityKind = (typeof ACTIVITY_KINDS)[number];

/** `stored`: it runs on data from an earlier run. `unusable`: it must set its data aside, and rejoin. */
export const DATA_STATES = ["none", "restored", "stored", "damaged-database", "unusable"] as const;
export type DataState = (typeof DATA_STATES)[number];

export interface Activity {
  readonly kind: ActivityKind;
  /** A clause that begins with "it". */
  readonly step: string;
  readonly stepSeconds: number;
  /** Why the step cannot go on at the moment. */
  readonly obstacle?: string | undefined;
  /** Since when it has had one obstacle or another. */
  readonly blockedSeconds?: number | undefined;
  /** What the member's log advises against the obstacle. */
  readonly nextStep?: string | undefined;
  /** What it has found in its data directory. */
  readonly data?: DataState | undefined;
  /** Only once it runs on its data. */
  readonly clusterId?: string | undefined;
  /** By its member list, or else by --initial-cluster. */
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
  /** Absent for a member that only serves. */
  readonly activity?: Activity | undefined;
  /** It runs on data from an earlier run or a restore, whose peer URLs may be out of date. */
  readonly isRestarted?: boolean | undefined;
  /** It has --initial-cluster-state=auto. */
  readonly isAuto?: boolean | undefined;
  /** It has --backup-url. */
  readonly hasBackupUrl?: boolean | undefined;
  /** Of --join-cert, which no port presents. */
  readonly joinCertificate?: JoinCertificate | undefined;
  /** Absent until its client port serves. */
  readonly servingSeconds?: number | undefined;
}

const TEXT_LENGTH_MAX = 1000;

/** The first report is the responder's own, and the others are of its peers. Empty if the page is something else. */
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
  };
}

function parseActivity(json: unknown): Activity | undefined {
  const fields = fieldsOf(json);
  const step = textOf(fields.step);
  if (step === undefined) return undefined;
  return {
    // A later release may have more kinds.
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
