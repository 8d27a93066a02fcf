/**
 * The types of a survey: everything that doctor observed about a cluster, as plain data. `surveyor.ts` collects a
 * survey, and the checks in `checks/` evaluate it.
 */
import type { CatchUp } from "../../base/catch-up.ts";
import type { MemberLoad } from "../../base/client-load.ts";
import type { Activity, ActivityReport, ListedMember } from "../../base/member-activity.ts";
import type {
  CertificateTrial,
  EncodedChain,
  MemberCertificates,
  OwnCertificate,
  PortKind,
} from "../../base/proto/certificate-methods.ts";
import type { FollowStatus } from "../../base/proto/follow-methods.ts";
import type { ConnectionFailure } from "../../wire/client/connection-advice.ts";
import type { ResourceContents } from "./key-groups.ts";
import type { Metrics } from "./metrics.ts";

export interface Failure {
  readonly ok: false;
  /**
   * `refused`: the connection was rejected or closed, or the host is unknown. `denied`: authentication or authorization
   * failed.
   */
  readonly kind: "refused" | "timeout" | "denied" | "other";
  readonly reason: string;
}

export type Probe<T> = { readonly ok: true; readonly value: T } | Failure;

export interface Certificate {
  /** `client` marks the certificate that doctor itself presented. */
  readonly role: "server" | "CA" | "client";
  readonly commonName: string;
  readonly serial: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** The RSA key size. Undefined for other key types. */
  readonly rsaBits?: number | undefined;
}

export interface PortSurvey {
  readonly url: string;
  readonly isTls: boolean;
  /** Whether the port accepted a TCP connection, even if the TLS handshake then failed. */
  readonly isOpen: boolean;
  /** The certificates seen in the TLS handshake. Empty without TLS. */
  readonly certificates: Probe<readonly Certificate[]>;
  /** The server's chain in that handshake. */
  readonly chain?: EncodedChain;
}

/** The state that a member reports about itself. All IDs in a survey are hexadecimal. */
export interface MemberState {
  readonly id: string;
  /** The cluster ID. Undefined if the state was derived from metrics. */
  readonly clusterId: string | undefined;
  readonly version: string;
  readonly hasLeader: boolean;
  /** The leader's ID. Undefined if there is no leader, or if the state was derived from metrics. */
  readonly leaderId?: string | undefined;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** The backend quota. Negative if it is disabled, and undefined if unknown. */
  readonly quotaBytes: number | undefined;
  readonly alarms: readonly { readonly memberId: string; readonly type: string }[];
  /** The errors in the Status response, except alarms and "no leader". */
  readonly errors: readonly string[];
}

export type { ListedMember };

export interface EndpointSurvey {
  readonly url: string;
  /** The member's state, from the Status call or else from its metrics, which need neither a login nor a quorum. */
  readonly state: MemberState | undefined;
  readonly statusFailure: Failure | undefined;
  /** True for a gRPC proxy that lists proxies in place of the members. It has no `state`, since it is no member. */
  readonly isProxy?: boolean;
  /** Set if the Status call failed: the reason, plus a diagnosis of the connection. */
  readonly connectionFailure?: ConnectionFailure | undefined;
  /** Why a linearizable read failed. The read is only tried on a voter that reports a leader. */
  readonly readFailure: Failure | undefined;
  readonly list: Probe<readonly ListedMember[]>;
  readonly metrics: Probe<Metrics>;
  readonly port: PortSurvey;
  /** The member's clients. Absent for stock etcd, and for a member that rejects most calls. */
  readonly load?: Probe<MemberLoad> | undefined;
  /** The replication status. Present only for a standby. */
  readonly follow?: Probe<FollowStatus> | undefined;
  /**
   * Reports of what members are doing while they start or repair themselves (member-activity.ts): first the member's
   * own, then those that it relays from its peers. Only etcd-ts provides them.
   */
  readonly activities?: readonly ActivityReport[] | undefined;
}

export interface KeyHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
}

export interface MemberSurvey extends ListedMember {
  /** The endpoint at which the member responded, or else a client URL of it, preferably one of its own. */
  readonly endpoint: EndpointSurvey | undefined;
  /** The member's state. Undefined if the member did not respond. */
  readonly state: MemberState | undefined;
  readonly peerPorts: readonly PortSurvey[];
  /** The number of entries that were committed when the survey started, and that the member has not applied. */
  readonly lagEntries?: number | undefined;
  /** Catch-up progress. Present only for a lagging member that is making progress or has a known catch-up problem. */
  readonly catchUp?: CatchUp | undefined;
  /** True if the member lacks committed entries, whether or not it is catching up. */
  readonly isBehind?: boolean;
  /** Whether the member responded to the leader's heartbeats during the survey. Undefined if doctor did not check. */
  readonly isHeardByLeader?: boolean | undefined;
  readonly hash?: Probe<KeyHash> | undefined;
  /**
   * True if authentication is enabled and the member's peer port accepted doctor's client certificate. Only tested if
   * the member's metrics do not report this.
   */
  readonly admitsClientAsPeer?: boolean;
  /** The names in the member's --initial-cluster that have never been members of the cluster. */
  readonly absentMembers?: readonly string[];
  /** The etcd-ts release, from the member's activity report. */
  readonly release?: string | undefined;
  /** What the member is doing. Present only while it is starting or repairing itself. */
  readonly activity?: Activity | undefined;
}

/**
 * A starting member that is in no member list, either because it is replacing itself or because no member is serving
 * yet.
 */
export interface UnlistedMember {
  readonly name: string;
  readonly release: string;
  readonly peerUrls: readonly string[];
  readonly endpoint: string | undefined;
  readonly activity: Activity;
}

/** How two endpoints with the same cluster ID differ. */
export interface Difference {
  /**
   * `copies`: two processes have one member ID. `split`: two members do not share a Raft log. `state`: they differ at
   * the same Raft index. `unknown`: they could not be compared.
   */
  readonly kind: "copies" | "split" | "state" | "unknown";
  readonly ends: readonly { readonly url: string; readonly memberId: string }[];
  readonly evidence: readonly string[];
}

/** A certificate that a member presents. */
export interface Offer extends OwnCertificate {
  readonly memberId: string;
  readonly port: PortKind;
}

/** Both maps have the members that responded, by ID. A trial's verdicts are in the order of `offers`. */
export interface TrustSurvey {
  readonly offers: readonly Offer[];
  readonly lists: ReadonlyMap<string, Probe<MemberCertificates>>;
  readonly trials: ReadonlyMap<string, Probe<CertificateTrial>>;
}

export interface Survey {
  /** The wall-clock time of the survey. */
  readonly atMs: number;
  readonly clusterId: string | undefined;
  /** The endpoints that the user specified. */
  readonly endpoints: readonly EndpointSurvey[];
  /**
   * True if the member list could be read. If false, `members` has only the members that responded, without names and
   * peer URLs.
   */
  readonly hasMemberList: boolean;
  readonly members: readonly MemberSurvey[];
  readonly unlisted?: readonly UnlistedMember[];
  /** The pairs of endpoints that were not found to agree. Undefined if they were not compared. */
  readonly differences?: readonly Difference[] | undefined;
  /** The URLs of the user's endpoints that are not serving because their member is starting. */
  readonly busyEndpoints?: readonly string[];
  /** True if members responded, but none at its advertised URL. This indicates a port-forward or a load balancer. */
  readonly isForwarded?: boolean;
  /** The certificates in doctor's own TLS settings, which are known without a handshake. */
  readonly ownCertificates?: readonly Certificate[];
  /** What new handshakes would do. Undefined if no URL uses TLS, or if the peer ports were skipped. */
  readonly trust?: TrustSurvey | undefined;
  /** How doctor connected. Suggested commands may need the same login and TLS options. */
  readonly access?: { readonly hasLogin: boolean; readonly skipsVerification: boolean };
  /**
   * The sampled contents of the resources whose writes are rejected because they filled the database (quota-guard.ts),
   * by resource name.
   */
  readonly contents?: ReadonlyMap<string, Probe<ResourceContents>> | undefined;
  /** Added by a caller that has listed a backup archive. If set, it is used instead of the members' backup metrics. */
  readonly archive?: ArchiveSurvey | undefined;
}

export interface ArchiveSurvey {
  readonly url: string;
  /** The newest time that can be restored, or 0 if there is none. */
  readonly newestMs: Probe<number>;
  /**
   * The IDs of the backup histories that no other one continues or replaces. More than one means that the archive has
   * diverged.
   */
  readonly heads?: readonly string[] | undefined;
  readonly isPartlyPlaintext?: boolean | undefined;
  /** True if the archive's directory, bucket or container does not exist. */
  readonly isMissing?: boolean | undefined;
  readonly ageMsMax: number;
}

export interface RespondingMember extends MemberSurvey {
  readonly endpoint: EndpointSurvey;
  readonly state: MemberState;
}

/** A member that is more than this many entries behind counts as lagging. */
export const LAG_ENTRIES_MAX = 1000;

export function isResponding(member: MemberSurvey): member is RespondingMember {
  return member.state !== undefined;
}

/**
 * Returns the member's client URLs that no other member advertises. What happens at a shared URL, such as that of a
 * load balancer, says nothing about one member.
 */
export function ownUrls({ id, clientUrls }: ListedMember, members: readonly ListedMember[]): string[] {
  return clientUrls.filter((url) => !members.some((other) => other.id !== id && other.clientUrls.includes(url)));
}

export function failure(kind: Failure["kind"], reason: string): Failure {
  return { ok: false, kind, reason };
}
