/** Addresses of sockets where Go and Node differ. */
import { existsSync } from "node:fs";
import { isIPv6, type ListenOptions, SocketAddress } from "node:net";
import { dirname } from "node:path";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ipv4Localhost } from "../../../base/go/go-address.ts";

/** Where to listen for a host, as Go does: 0.0.0.0 takes IPv6 too where the system has it (undefined to Node). */
export function bindHost(host: string): string | undefined {
  return host === "0.0.0.0" || host === "" ? undefined : ipv4Localhost(host);
}

/**
 * Connections that wait to be accepted: the system lowers it to what it allows (Linux: net.core.somaxconn), which is
 * what Go asks for. Node's default of 511 makes some clients wait a second or more when thousands come back at once.
 */
const LISTEN_BACKLOG = 65535;

/**
 * For every listener. Without `exclusive`, workers of node:cluster share one socket: two members would take turns at
 * the clients of one port.
 */
export const LISTENING: ListenOptions = { backlog: LISTEN_BACKLOG, exclusive: true };

/** An address without the form that IPv4 takes on an IPv6 socket. */
export function withoutMapping(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/i, "");
}

/** An IPv6 address as sockets tell it (RFC 5952), without a zone; anything else as it is. */
export function shortestSpelling(address: string): string {
  return isIPv6(address) ? new SocketAddress({ address, family: "ipv6" }).address : address;
}

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "bind: address already in use",
  EACCES: "bind: permission denied",
  EADDRNOTAVAIL: "bind: cannot assign requested address",
};

/** Why an address cannot be listened on. */
function listenFaultText(error: unknown): string {
  const { code = "" } = error as NodeJS.ErrnoException;
  return REASONS[code] ?? reasonOf(error);
}

/** As Go's net package says it: `listen tcp 127.0.0.1:2379: bind: address already in use`. */
export function listenErrorText(address: string, error: unknown): string {
  return `listen tcp ${address.replace(/^localhost:/, "127.0.0.1:")}: ${listenFaultText(error)}`;
}

/** The same for a Unix socket. */
export function socketErrorText(path: string, error: unknown): string {
  // For Node a missing folder is one without permission.
  const isLost = (error as NodeJS.ErrnoException).code === "EACCES" && !existsSync(dirname(path));
  return `listen unix ${path}: ${isLost ? "bind: no such file or directory" : listenFaultText(error)}`;
}
