/** The figures of who loads a member or a cluster, and how to add, order and name them. */

/** Connections that agree in all of this are one client. The texts are untrusted. */
export interface ClientIdentity {
  /** The user, or else the common name of a verified certificate. Empty if there is neither. */
  readonly name: string;
  /** Without the port. */
  readonly address: string;
  readonly userAgent: string;
}

export interface Load {
  /** The estimated fraction of a member's time. */
  readonly timeShare: number;
  /** Finished calls of all kinds, including failed ones. */
  readonly callsPerSecond: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly sentBytesPerSecond: number;
  readonly watches: number;
  readonly connections: number;
}

export interface ClientLoad extends ClientIdentity, Load {
  /** The time share that the client reached in all of the last seconds but one. A burst does not raise it. */
  readonly steadyTimeShare: number;
  /** The key prefixes on which most of its time was spent, and then those that it watches. */
  readonly resources: readonly string[];
}

export interface MemberLoad {
  /** In hexadecimal. */
  readonly memberId: string;
  /** The period that the rates cover. */
  readonly seconds: number;
  /** The heaviest first. */
  readonly clients: readonly ClientLoad[];
  /** The sum of the clients that are too small to be listed. */
  readonly others: Load;
}

export interface ClusterClient extends ClientIdentity, Load, Pick<ClientLoad, "resources"> {
  /** The names of the members that it uses. */
  readonly members: readonly string[];
}

export interface MissingMember {
  /** The member's name, or an endpoint if the members are not known. */
  readonly member: string;
  readonly kind: "unsupported" | "denied" | "failed";
  readonly reason: string;
}

export interface ClusterLoad {
  /** The heaviest first. Time shares are added over the members, and so can exceed 1. */
  readonly clients: readonly ClusterClient[];
  /** The sum of the clients that are not listed. */
  readonly others: Load;
  /** The names of the members that are counted. */
  readonly members: readonly string[];
  readonly missingMembers: readonly MissingMember[];
}

export const RESOURCES_SHOWN = 3;

export function sumOfLoads(loads: readonly Load[]): Load {
  const sum = (field: keyof Load): number => loads.reduce((total, load) => total + load[field], 0);
  return {
    timeShare: sum("timeShare"),
    callsPerSecond: sum("callsPerSecond"),
    readsPerSecond: sum("readsPerSecond"),
    writesPerSecond: sum("writesPerSecond"),
    sentBytesPerSecond: sum("sentBytesPerSecond"),
    watches: sum("watches"),
    connections: sum("connections"),
  };
}

export function heaviestFirst(a: Load, b: Load): number {
  return b.timeShare - a.timeShare || b.watches - a.watches || b.connections - a.connections;
}

export function isIdle({ timeShare, watches, connections }: Load): boolean {
  return timeShare + watches + connections === 0;
}

/** Equal for equal identities only. An address has no spaces. */
export function clientKey({ name, address, userAgent }: ClientIdentity): string {
  return [address, name.length, name, userAgent].join(" ");
}

/** For example `backup at 10.0.0.7 (grpc-go/1.71.0)`. The result is not escaped. */
export function clientText({ name, address, userAgent }: ClientIdentity): string {
  return `${name === "" ? "" : `${name} at `}${address}${userAgent === "" ? "" : ` (${userAgent})`}`;
}
