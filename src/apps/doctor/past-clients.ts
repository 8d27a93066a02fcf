/**
 * Decides which clients that are no longer connected still count as users of their certificates. A client may come back
 * to another member with its new certificate, so this needs the lists of all members.
 */
import type { RecentClient } from "../../base/proto/certificate-methods.ts";

/**
 * Two programs on one host may use the same name, and doctor may be one of them. So if the certificates were in use
 * side by side, one replaces the other only after this long.
 */
export const SIDE_BY_SIDE_MS = 600_000;

export type Use = Pick<RecentClient, "commonName" | "host" | "fingerprint" | "firstConnectAgeMs" | "absentMs">;

/**
 * Returns the clients that are not connected and have not renewed their certificates, the latest first. `otherUses` are
 * certificates that are known to be in use without a connection.
 */
export function pastClients(reported: readonly RecentClient[], otherUses: readonly Use[]): RecentClient[] {
  const clients = [...Map.groupBy(reported, ({ fingerprint, host }) => `${fingerprint} ${host}`).values()].map(merged);
  const identity = ({ host, commonName }: Use): string => `${host} ${commonName}`;
  const namesakes = Map.groupBy([...clients, ...otherUses], identity);
  return clients
    .filter(({ absentMs }) => absentMs !== undefined)
    .filter((client) => !namesakes.get(identity(client))!.some((other) => replaces(other, client)))
    .toSorted((a, b) => a.absentMs! - b.absentMs!);
}

function merged(same: readonly RecentClient[]): RecentClient {
  const isConnected = same.some(({ absentMs }) => absentMs === undefined);
  return {
    ...same[0]!,
    anchor: same.find(({ anchor }) => anchor !== undefined)?.anchor,
    firstConnectAgeMs: Math.max(...same.map(({ firstConnectAgeMs }) => firstConnectAgeMs)),
    lastConnectAgeMs: Math.min(...same.map(({ lastConnectAgeMs }) => lastConnectAgeMs)),
    absentMs: isConnected ? undefined : Math.min(...same.map(({ absentMs }) => absentMs!)),
  };
}

function replaces(other: Use, client: RecentClient): boolean {
  if (other.fingerprint === client.fingerprint || client.commonName === "") return false;
  return (
    other.firstConnectAgeMs < client.lastConnectAgeMs || client.absentMs! - (other.absentMs ?? 0) > SIDE_BY_SIDE_MS
  );
}
