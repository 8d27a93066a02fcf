/**
 * One plain HTTP request and its response, over HTTP/1.1 or over HTTP/2 without a gRPC content type. The HTTP router
 * sees only this interface.
 */
import type { IncomingMessage } from "node:http";
import { concatBytes } from "../../base/bytes.ts";
import type { Logger } from "../../base/io/logger.ts";
import { percentDecoded } from "../../base/text/percent-encoding.ts";
import type { Charge } from "../socket/charge.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";

export interface HttpExchange {
  readonly method: string;
  /**
   * The percent-decoded path without the query, so that access checks and handlers see the same string. It may be
   * rewritten before it reaches a handler.
   */
  path: string;
  /** The query string without the question mark. Empty if there is none. */
  readonly query: string;
  readonly httpVersion: "1.0" | "1.1" | "2";
  readonly connection: ConnectionInfo;
  /** The value of a header, by lowercase name. Multiple values are joined with ", ". */
  header(name: string): string | undefined;
  /** Headers that are added to whichever response is sent. */
  commonHeaders: Readonly<Record<string, string>>;
  /**
   * The request body as it arrives. For a large upload that bypasses node:http (upload.ts), a chunk is valid only until
   * the next is requested.
   */
  bodyStream(): AsyncIterable<Uint8Array>;
  /**
   * Counts the memory that the handler holds for the request body and the response against the clients' memory budget
   * (charge.ts).
   */
  readonly charge: Charge;
  /** True once the client has disconnected or cancelled the request. */
  readonly cancelled: boolean;
  onCancel: (() => void) | undefined;

  /** Sends a complete response. For a HEAD request, only the headers are sent. */
  respond(status: number, headers: Readonly<Record<string, string>>, body: Uint8Array | string): void;
  /**
   * Starts a streamed response by sending its headers. Each later `write` is flushed; it resolves when the client can
   * accept more, and rejects if the client has disconnected.
   */
  start(status: number, headers: Readonly<Record<string, string>>): void;
  /**
   * Sends a chunk of the body. The caller may overwrite the bytes once `onReleased` is called, but an implementation
   * may never call it.
   */
  write(chunk: Uint8Array, onReleased?: () => void): Promise<void>;
  /**
   * With chunked encoding, each `write` is normally one HTTP chunk. After this call, the following writes together form
   * one HTTP chunk of exactly `bytes` (more than 0).
   */
  beginChunk?(bytes: number): void;
  end(): void;
  /**
   * Aborts the exchange immediately. On HTTP/1.1 this closes the connection. Calls onCancel unless the exchange was
   * already complete.
   */
  abort(): void;
}

/** Reads a whole body into one array. Rejects with BodyTooLargeError if it exceeds `bytesMax`. */
export async function wholeBody(stream: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new BodyTooLargeError(`body larger than ${bytesMax} bytes`);
    chunks.push(chunk.slice());
  }
  return concatBytes(chunks);
}

/** The value of a header in a node:http message. Multiple values are joined with ", ". */
export function headerOf(message: IncomingMessage, name: string): string | undefined {
  const value = message.headers[name];
  return Array.isArray(value) ? value.join(", ") : value;
}

/**
 * Splits a request target into path and query. The target may be in absolute form (`http://host/path`), as sent to a
 * proxy.
 */
export function splitTarget(target: string): { readonly path: string; readonly query: string } {
  const local = target.startsWith("/") ? target : target.replace(/^[a-z][-+.a-z0-9]*:\/\/[^/?]*/i, "");
  const mark = local.indexOf("?");
  const path = mark < 0 ? local : local.slice(0, mark);
  return { path: path.includes("%") ? percentDecoded(path) : path, query: mark < 0 ? "" : local.slice(mark + 1) };
}

export type HttpHandler = (exchange: HttpExchange) => void;

/** Runs the handler. If it throws, logs the error and responds with 500. */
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
