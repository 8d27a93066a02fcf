/** An HTTP/1.1 request to upgrade its connection to another protocol (RFC 9110 section 7.8). */
import type { Duplex } from "node:stream";
import type { Charge } from "../socket/charge.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";

export interface UpgradeRequest {
  readonly method: string;
  /** The path without the query. */
  readonly path: string;
  /** The query string without the question mark. */
  readonly query: string;
  readonly connection: ConnectionInfo;
  /** Counts the handler's memory against the clients' memory budget (charge.ts), until the socket closes. */
  readonly charge: Charge;
  header(name: string): string | undefined;
  /**
   * The handler owns this socket once it has accepted the upgrade. Bytes that follow the request can be read from it.
   */
  readonly socket: Duplex;
  /** Registers a callback for the start of the server's graceful shutdown. It may be called more than once. */
  whenDraining(callback: () => void): void;
}

/**
 * Returns true after taking the connection over. If it returns false, the request is served as a plain HTTP request.
 */
export type UpgradeHandler = (request: UpgradeRequest) => boolean;
