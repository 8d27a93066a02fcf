/** Socket addresses and listen errors, handled as in Go where Node differs. */
import { existsSync } from "node:fs";
import { isIPv6, type ListenOptions, SocketAddress } from "node:net";
import { dirname } from "node:path";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ipv4Localhost } from "../../base/go/go-address.ts";

/**
 * The host to pass to `listen()`. As in Go, 0.0.0.0 also covers IPv6 if the system has it; for that, Node needs
 * undefined.
 */
export function bindHost(host: string): string | undefined {
  return host === "0.0.0.0" || host === "" ? undefined : ipv4Localhost(host);
}

/**
 * The size of the accept queue. The kernel lowers it to its own maximum (Linux: net.core.somaxconn), which is what Go
 * asks for. With Node's default of 511, some clients wait a second or more when thousands reconnect at once.
 */
const LISTEN_BACKLOG = 65535;

/**
 * Options for every listener. Without `exclusive`, node:cluster workers share one socket, so two members could split
 * the clients of one port between them.
 */
export const LISTENING: ListenOptions = { backlog: LISTEN_BACKLOG, exclusive: true };

/** Converts an IPv4-mapped IPv6 address (`::ffff:1.2.3.4`) to plain IPv4. */
export function withoutMapping(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/i, "");
}

/** Returns an IPv6 address in canonical form (RFC 5952), without a zone. Any other string is returned unchanged. */
export function shortestSpelling(address: string): string {
  return isIPv6(address) ? new SocketAddress({ address, family: "ipv6" }).address : address;
}

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "bind: address already in use",
  EACCES: "bind: permission denied",
  EADDRNOTAVAIL: "bind: cannot assign requested address",
};

/** Go's text for the cause of a failed `listen()`. */
function listenFaultText(error: unknown): string {
  const { code = "" } = error as NodeJS.ErrnoException;
  return REASONS[code] ?? reasonOf(error);
}

/** Formats a listen error like Go's net package: `listen tcp 127.0.0.1:2379: bind: address already in use`. */
export function listenErrorText(address: string, error: unknown): string {
  return `listen tcp ${address.replace(/^localhost:/, "127.0.0.1:")}: ${listenFaultText(error)}`;
}

/** Like {@link listenErrorText}, for a Unix socket. */
export function socketErrorText(path: string, error: unknown): string {
  // Node reports EACCES if the socket's directory does not exist.
  const isLost = (error as NodeJS.ErrnoException).code === "EACCES" && !existsSync(dirname(path));
  return `listen unix ${path}: ${isLost ? "bind: no such file or directory" : listenFaultText(error)}`;
}
