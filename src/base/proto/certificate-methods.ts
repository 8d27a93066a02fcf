/**
 * Two RPCs that etcd lacks, with which `etcdctl doctor` finds the certificates that a new handshake would reject. It
 * first lists each member's certificates, and then lets every member judge those of the others. Requests and responses
 * are JSON in the `blob` field. No private key is ever sent.
 */
import { SnapshotResponse } from "./generated/rpc.ts";
import type { MethodInfo } from "./message-codec.ts";

export type PortKind = "client" | "peer";

export interface CertificateSummary {
  readonly commonName: string;
  /** The issuer's distinguished name. */
  readonly issuer: string;
  readonly serial: string;
  readonly fingerprint: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** A certificate and the issuers that are sent with it, each as DER in base64. */
export type EncodedChain = readonly string[];

/** What a port's files say of a chain. */
export interface Verdict {
  /** The fingerprint of the chain's *anchor*: the certificate in the port's CA file on which its trust rests. */
  readonly anchor?: string | undefined;
  /** Why a new handshake would fail. */
  readonly rejection?: string | undefined;
}

export interface OwnCertificate extends CertificateSummary {
  /** `client` is presented to other members' peer ports, and `join` to their client ports. */
  readonly use: "server" | "client" | "join";
  readonly chain: EncodedChain;
}

export interface PortCertificates {
  readonly port: PortKind;
  /** Why a restart could not load the port's files. Nothing else is known then. */
  readonly loadError?: string;
  readonly own: readonly OwnCertificate[];
  /** The contents of the CA file. Empty if there is none. */
  readonly authorities: readonly CertificateSummary[];
}

export interface ClientCertificate extends CertificateSummary {
  /** The host of one of its connections. */
  readonly host: string;
  readonly rejection?: string | undefined;
}

/** The connected clients whose certificates have the same anchor, and are all accepted or all rejected. */
export interface ClientGroup {
  readonly anchor?: string | undefined;
  readonly isRejected: boolean;
  readonly connections: number;
  /** The number of distinct certificates, of which `listed` has the first. */
  readonly certificates: number;
  readonly listed: readonly ClientCertificate[];
}

/** A certificate with which a host has connected. Times are ages, so that the members' clocks need not agree. */
export interface RecentClient extends CertificateSummary {
  readonly host: string;
  readonly anchor?: string | undefined;
  /** The ages of the starts of its first and its latest connection. */
  readonly firstConnectAgeMs: number;
  readonly lastConnectAgeMs: number;
  /** The time since its last connection ended. Absent while one is open. */
  readonly absentMs?: number | undefined;
}

export interface ListCertificatesRequest {
  /** How long the member may spend on its clients' certificates. */
  readonly budgetMs: number;
}

export interface MemberCertificates {
  readonly memberId: string;
  /** The ports that use TLS. */
  readonly ports: readonly PortCertificates[];
  readonly clients: readonly ClientGroup[];
  readonly recentClients: readonly RecentClient[];
  /** How far back `recentClients` is complete. */
  readonly recentMs: number;
  /** The number of clients' certificates for which the time ran out. */
  readonly uncheckedClients: number;
}

export interface TriedChain {
  readonly port: PortKind;
  /** A server's chain only gets its anchor. Whether it is accepted shows when the member is dialed. */
  readonly isServer: boolean;
  readonly chain: EncodedChain;
}

export interface TryCertificatesRequest {
  readonly chains: readonly TriedChain[];
}

/** The result of a new connection to another member's peer URL. */
export interface PeerHandshake {
  readonly memberId: string;
  readonly url: string;
  /** `rejects`: this member rejected the other's certificate. `rejected`: the reverse. `unknown`: no handshake. */
  readonly outcome: "passed" | "rejects" | "rejected" | "unknown";
  readonly reason: string;
}

export interface CertificateTrial {
  readonly memberId: string;
  /** One for each chain of the request. Null if the port has no TLS, or its files cannot be loaded. */
  readonly verdicts: readonly (Verdict | null)[];
  readonly handshakes: readonly PeerHandshake[];
}

type JsonMethod = MethodInfo<SnapshotResponse, SnapshotResponse>;

function method(name: string): JsonMethod {
  const codecs = { request: SnapshotResponse, response: SnapshotResponse };
  return { name, path: `/etcdts.Certificates/${name}`, ...codecs, clientStreaming: false, serverStreaming: false };
}

export const LIST_CERTIFICATES: JsonMethod = method("List");
export const TRY_CERTIFICATES: JsonMethod = method("Try");
