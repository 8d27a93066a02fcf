/**
 * One plain HTTP request and its response, whatever carried it (HTTP/1.1 or HTTP/2 without gRPC content type).
 * The HTTP router sees only this.
 */
import type { IncomingMessage } from "node:http";
import { concatBytes } from "../../../base/bytes.ts";
import { percentDecoded } from "../../../base/text/percent-encoding.ts";
import type { Logger } from "../../../io/logger.ts";
import type { Charge } from "../socket/charge.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";

export interface HttpExchange {
  readonly method: string;
  /**
   * Path without the query, decoded: whoever compares it sees what a handler sees. May be rewritten before a handler
   * gets it.
   */
  path: string;
  /** Without the question mark; empty when there is none. */
  readonly query: string;
  readonly httpVersion: "1.0" | "1.1" | "2";
  readonly connection: ConnectionInfo;
  /** Value of a header (lowercase name); several are joined with ", ". */
  header(name: string): string | undefined;
  /** Headers that every response has besides its own. */
  commonHeaders: Readonly<Record<string, string>>;
  /** Body as it arrives. On the path for uploads a piece is good until the next one is asked for. */
  bodyStream(): AsyncIterable<Uint8Array>;
  /** For what the handler keeps of the body, and of its answer. */
  readonly charge: Charge;
  /** True after the client went away. */
  readonly cancelled: boolean;
  onCancel: (() => void) | undefined;

  /** Complete response in one go. HEAD requests send the headers only. */
  respond(status: number, headers: Readonly<Record<string, string>>, body: Uint8Array | string): void;
  /**
   * Streamed response: head, then pieces, each flushed. `write` resolves when the client can take more; rejects when it
   * went away.
   */
  start(status: number, headers: Readonly<Record<string, string>>): void;
  /** The caller may overwrite the bytes once `onReleased` is called, which an exchange need never do. */
  write(piece: Uint8Array, onReleased?: () => void): Promise<void>;
  /**
   * Where a response has chunks, each piece is one. After this call, the next pieces make one chunk of exactly `bytes`
   * (more than 0).
   */
  beginChunk?(bytes: number): void;
  end(): void;
  /**
   * Ends the exchange at once, whatever is still under way: HTTP/1.1 loses its connection. Calls onCancel unless the
   * exchange was over.
   */
  abort(): void;
}

/** The pieces of a body in one; rejects with BodyTooLargeError beyond the limit. */
export async function wholeBody(stream: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of stream) {
    bytes += piece.length;
    if (bytes > bytesMax) throw new BodyTooLargeError(`body larger than ${bytesMax} bytes`);
    pieces.push(piece.slice());
  }
  return concatBytes(pieces);
}

/** Value of a header in a message of node:http; several are joined with ", ". */
export function headerOf(message: IncomingMessage, name: string): string | undefined {
  const value = message.headers[name];
  return Array.isArray(value) ? value.join(", ") : value;
}

/** Path and query of a request line's target, which may name the server too (`http://host/path`), as to a proxy. */
export function splitTarget(target: string): { readonly path: string; readonly query: string } {
  const local = target.startsWith("/") ? target : target.replace(/^[a-z][-+.a-z0-9]*:\/\/[^/?]*/i, "");
  const mark = local.indexOf("?");
  const path = mark < 0 ? local : local.slice(0, mark);
  return { path: path.includes("%") ? percentDecoded(path) : path, query: mark < 0 ? "" : local.slice(mark + 1) };
}

export type HttpHandler = (exchange: HttpExchange) => void;

/** Hands the exchange to its handler; when that throws, the client is told that something broke, and the log what. */
export function serveExchange(exchange: HttpExchange, handler: HttpHandler, logger: Logger): void {
  try {
    handler(exchange);
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    logger.error("HTTP handler failed", { path: exchange.path, error: text });
    exchange.respond(500, { "content-type": "text/plain; charset=utf-8" }, "Internal Server Error\n");
  }
}

export class BodyTooLargeError extends Error {
  override readonly name = "BodyTooLargeError";
}

/** The client closed its connection or reset the stream. */
export class ClientGoneError extends Error {
  override readonly name = "ClientGoneError";
}
