/** A survey: everything that was observed of a cluster, as data. `surveyor.ts` takes it; `checks/` judge it. */
import type { CatchUp } from "../base/catch-up.ts";
import type { Activity, ActivityReport } from "../base/member-activity.ts";
import type { ConnectionFailure } from "../net/transport/client/connection-advice.ts";
import type { FollowStatus } from "../proto/follow-methods.ts";
import type { ResourceContents } from "./key-groups.ts";
import type { Metrics } from "./metrics.ts";

export interface Failure {
  readonly ok: false;
  /** `refused`: the connection was rejected or closed, or the host is unknown. `denied`: by authentication. */
  readonly kind: "refused" | "timeout" | "denied" | "other";
  readonly reason: string;
}

export type Probe<T> = { readonly ok: true; readonly value: T } | Failure;

export interface Certificate {
  /** `client` is the certificate that the survey itself presented. */
  readonly role: "server" | "CA" | "client";
  readonly commonName: string;
  readonly serial: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** Undefined for other kinds of keys. */
  readonly rsaBits?: number | undefined;
}

export interface PortSurvey {
  readonly url: string;
  readonly isTls: boolean;
  /** Whether the port accepted a TCP connection, even if the TLS handshake then failed. */
  readonly isOpen: boolean;
  /** Empty without TLS. */
  readonly certificates: Probe<readonly Certificate[]>;
}

/** A member's report on itself. IDs are hexadecimal throughout a survey. */
export interface MemberState {
  readonly id: string;
  /** Undefined if the state comes from metrics. */
  readonly clusterId: string | undefined;
  readonly version: string;
  readonly hasLeader: boolean;
  /** Undefined without a leader, or if the state comes from metrics. */
  readonly leaderId?: string | undefined;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** Negative without a quota; undefined if unknown. */
  readonly quotaBytes: number | undefined;
  readonly alarms: readonly { readonly memberId: string; readonly type: string }[];
  /** Errors in the status other than alarms and a missing leader. */
  readonly errors: readonly string[];
}

export interface ListedMember {
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface EndpointSurvey {
  readonly url: string;
  /** From the Status call, or else from metrics, which need neither a login nor a quorum. */
  readonly state: MemberState | undefined;
  readonly statusFailure: Failure | undefined;
  /** If the Status call failed: its reason, with what else is known of the connection. */
  readonly connectionFailure?: ConnectionFailure | undefined;
  /** Why a linearizable read failed. Only tried on a voter that reports a leader. */
  readonly readFailure: Failure | undefined;
  readonly list: Probe<readonly ListedMember[]>;
  readonly metrics: Probe<Metrics>;
  readonly port: PortSurvey;
  /** Only for a member with --follow. */
  readonly follow?: Probe<FollowStatus> | undefined;
  /** Its own report, and then those of its peers. Only etcd-ts has them. */
  readonly activities?: readonly ActivityReport[] | undefined;
}

export interface KeyHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
}

export interface MemberSurvey extends ListedMember {
  /** The endpoint at which the member responded, or else its first client URL. */
  readonly endpoint: EndpointSurvey | undefined;
  /** Undefined if it did not respond. */
  readonly state: MemberState | undefined;
  readonly peerPorts: readonly PortSurvey[];
  /** Entries that were committed when the survey began, and that the member has not applied. */
  readonly lagEntries?: number | undefined;
  /** Only for a member that is behind, and either moves or is known not to gain. */
  readonly catchUp?: CatchUp | undefined;
  /** It lacks committed entries, whether or not it is taking them. */
  readonly isBehind?: boolean;
  /** Whether it responded to heartbeats during the survey; undefined if that was not observed. */
  readonly isHeardByLeader?: boolean | undefined;
  readonly hash?: Probe<KeyHash> | undefined;
  /**
   * It has authentication, and its peer port accepted the survey's certificate. Only tried if its metrics do not tell.
   */
  readonly admitsClientAsPeer?: boolean;
  /** Of etcd-ts, from its activity report. */
  readonly release?: string | undefined;
  /** Only while it starts or repairs itself. */
  readonly activity?: Activity | undefined;
}

/** A starting member that no member list has: it is replacing itself, or no member serves yet. */
export interface UnlistedMember {
  readonly name: string;
  readonly release: string;
  readonly peerUrls: readonly string[];
  readonly endpoint: string | undefined;
  readonly activity: Activity;
}

export interface Survey {
  /** Wall-clock time. */
  readonly atMs: number;
  readonly clusterId: string | undefined;
  /** The endpoints that the user named. */
  readonly endpoints: readonly EndpointSurvey[];
  /** If false, `members` holds only those that responded, without names and peer URLs. */
  readonly hasMemberList: boolean;
  readonly members: readonly MemberSurvey[];
  readonly unlisted?: readonly UnlistedMember[];
  /** The URLs of the named endpoints that do not serve because their member is starting. */
  readonly busyEndpoints?: readonly string[];
  /** Members responded, but none at a URL that it advertises: as through a port-forward or a load balancer. */
  readonly isForwarded?: boolean;
  /** Those of the survey's own TLS settings, which are known without a handshake. */
  readonly ownCertificates?: readonly Certificate[];
  /** How the survey connected. A printed command may need the same. */
  readonly access?: { readonly hasLogin: boolean; readonly skipsVerification: boolean };
  /** Of the resources that the quota guard refuses, by name. */
  readonly contents?: ReadonlyMap<string, Probe<ResourceContents>> | undefined;
  /** Added by a caller that has listed a backup archive. It takes the place of the members' backup metrics. */
  readonly archive?: ArchiveSurvey | undefined;
}

export interface ArchiveSurvey {
  readonly url: string;
  /** The newest restorable time; 0 if there is none. */
  readonly newestMs: Probe<number>;
  /** The ends of its lines of descent. */
  readonly heads?: readonly string[] | undefined;
  readonly isPartlyPlaintext?: boolean | undefined;
  /** Its directory, bucket or container does not exist. */
  readonly isMissing?: boolean | undefined;
  readonly ageMsMax: number;
}

export interface RespondingMember extends MemberSurvey {
  readonly endpoint: EndpointSurvey;
  readonly state: MemberState;
}

/** A member that is further behind is lagging. */
export const LAG_ENTRIES_MAX = 1000;

export function isResponding(member: MemberSurvey): member is RespondingMember {
  return member.state !== undefined;
}

export function failure(kind: Failure["kind"], reason: string): Failure {
  return { ok: false, kind, reason };
}
