/** An HTTP/1.1 request and its response, on top of node:http. Small chunks of a streamed response bypass node:http. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { assert } from "../../base/assert.ts";
import { ReusedBuffer } from "../../base/memory/reused-buffer.ts";
import { Charge } from "../socket/charge.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import { DirectWriter } from "../socket/direct-write.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import { Drained } from "./drained.ts";
import { ClientGoneError, type HttpExchange, headerOf, splitTarget } from "./http-exchange.ts";

/** Writes up to this size are copied into one buffer with their chunk framing, and written directly to the socket. */
const DIRECT_BYTES_MAX = 65536;
/** Shorter chunks are allocated from Node's Buffer pool, which needs no release callback. */
const POOLED_BYTES_MAX = 1024;
const CRLF: Uint8Array = Uint8Array.of(0x0d, 0x0a);
const DONE: Promise<void> = Promise.resolve();

/**
 * Capitalizes a header name as Go does on HTTP/1.1 (`Content-Type`), because scripts search responses for that
 * spelling.
 */
function writtenName(name: string): string {
  return name.toLowerCase().replace(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase());
}

/** Precomputed spellings for the headers that every JSON gateway response has. */
const WRITTEN_NAMES: ReadonlyMap<string, string> = new Map(
  [
    "access-control-allow-headers",
    "access-control-allow-methods",
    "access-control-allow-origin",
    "content-length",
    "content-type",
    "grpc-metadata-content-type",
  ].map((name) => [name, writtenName(name)]),
);

/** Merges groups of headers and capitalizes their names. If a name occurs in several groups, the last value wins. */
function writtenHeaders(...groups: readonly Readonly<Record<string, string>>[]): Record<string, string> {
  const written: Record<string, string> = {};
  for (const headers of groups)
    for (const name of Object.keys(headers)) written[WRITTEN_NAMES.get(name) ?? writtenName(name)] = headers[name]!;
  return written;
}

export class Http1Exchange implements HttpExchange {
  readonly method: string;
  path: string;
  readonly query: string;
  readonly httpVersion: "1.0" | "1.1";
  readonly connection: ConnectionInfo;
  readonly charge: Charge;
  commonHeaders: Readonly<Record<string, string>> = {};
  cancelled = false;
  onCancel: (() => void) | undefined;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  /** The body of an upload that bypasses node:http (upload.ts). */
  readonly #uploaded: AsyncIterable<Uint8Array> | undefined;
  readonly #drained: Drained;
  /**
   * A reusable buffer, created only for a caller that passes `onReleased`, as a peer stream does. There are too many
   * clients to give each a buffer.
   */
  #chunkMemory: ReusedBuffer | undefined = undefined;
  #direct: DirectWriter | undefined;
  /** The remaining bytes of the HTTP chunk that `beginChunk` started. */
  #missingBytes = 0;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    { connection, account }: { readonly connection: ConnectionInfo; readonly account: MemoryAccount },
    uploaded: AsyncIterable<Uint8Array> | undefined,
  ) {
    const { path, query } = splitTarget(request.url ?? "/");
    this.method = request.method ?? "GET";
    this.path = path;
    this.query = query;
    this.httpVersion = request.httpVersion === "1.0" ? "1.0" : "1.1";
    this.connection = connection;
    this.charge = new Charge(account);
    this.#request = request;
    this.#response = response;
    this.#uploaded = uploaded;
    this.#drained = new Drained(response);
    response.on("error", () => this.cancel());
    response.on("close", () => {
      this.charge.end();
      if (!response.writableFinished) this.cancel();
      // An idle connection retains its last exchange, and this callback would retain the call and its response too.
      this.onCancel = undefined;
    });
  }

  /** True once the response headers were sent. */
  get hasResponded(): boolean {
    return this.#response.headersSent;
  }

  /**
   * Marks the request as cancelled because the client has closed its side. If the client is still reading,
   * {@link respond} still reaches it.
   */
  cancel(): void {
    if (this.cancelled) return;
    this.cancelled = true;
    const onCancel = this.onCancel;
    this.onCancel = undefined;
    onCancel?.();
  }

  header(name: string): string | undefined {
    return headerOf(this.#request, name);
  }

  bodyStream(): AsyncIterable<Uint8Array> {
    return this.#uploaded ?? this.#requestBody();
  }

  async *#requestBody(): AsyncGenerator<Uint8Array, void, void> {
    try {
      for await (const data of this.#request.iterator({ destroyOnReturn: false })) yield data as Uint8Array;
    } catch (cause) {
      throw new ClientGoneError("the client went away", { cause });
    } finally {
      // If the handler stopped reading early, close the connection after the response instead of reading the rest of
      // the body.
      if (!this.#request.complete) this.#response.shouldKeepAlive = false;
    }
  }

  respond(status: number, headers: Readonly<Record<string, string>>, body: Uint8Array | string): void {
    const response = this.#response;
    if (response.headersSent || response.destroyed) return;
    const length = typeof body === "string" ? Buffer.byteLength(body) : body.length;
    const bodyless = status < 200 || status === 204 || status === 304;
    const counted = bodyless ? {} : { "content-length": String(length) };
    response.writeHead(status, writtenHeaders(counted, this.commonHeaders, headers));
    if (bodyless) response.end();
    else response.end(body);
  }

  start(status: number, headers: Readonly<Record<string, string>>): void {
    if (this.#response.headersSent || this.#response.destroyed) return;
    this.#response.writeHead(status, writtenHeaders(this.commonHeaders, headers));
    this.#response.flushHeaders();
  }

  write(data: Uint8Array, onReleased?: () => void): Promise<void> {
    if (onReleased !== undefined) this.#chunkMemory ??= new ReusedBuffer(DIRECT_BYTES_MAX);
    if (this.#writeChunk(data)) {
      onReleased?.();
      return DONE;
    }
    const response = this.#response;
    if (this.cancelled || response.destroyed) return Promise.reject(new ClientGoneError("the client went away"));
    const hasSpace = response.write(data, onReleased);
    if (this.#missingBytes > 0) this.#continueChunk(data.length);
    return hasSpace ? DONE : this.#drained.wait();
  }

  /** Turns off node:http's chunk framing until the announced bytes were written. */
  beginChunk(bytes: number): void {
    const response = this.#response;
    if (!response.chunkedEncoding || response.destroyed) return;
    response.chunkedEncoding = false;
    response.write(`${bytes.toString(16)}\r\n`);
    this.#missingBytes = bytes;
  }

  #continueChunk(bytes: number): void {
    assert(bytes <= this.#missingBytes, "a chunk has the length that was announced");
    this.#missingBytes -= bytes;
    if (this.#missingBytes > 0) return;
    this.#response.write("\r\n");
    this.#response.chunkedEncoding = true;
  }

  /**
   * Writes a small buffer as one HTTP chunk (RFC 9112 section 7.1) in a single write. node:http would use three writes
   * in a later tick (size line, data, CRLF), and peers exchange thousands of such chunks per second. Returns false if
   * the buffer must go through node:http.
   */
  #writeChunk(data: Uint8Array): boolean {
    const response = this.#response;
    const { socket } = response;
    if (data.length === 0 || data.length > DIRECT_BYTES_MAX || this.cancelled || socket === null) return false;
    if (!response.headersSent || !response.chunkedEncoding || response.writableLength > 0) return false;
    if (this.method === "HEAD") return false;
    this.#direct ??= new DirectWriter(socket);
    const head = `${data.length.toString(16)}\r\n`;
    const length = head.length + data.length + CRLF.length;
    const memory = length < POOLED_BYTES_MAX ? undefined : this.#chunkMemory;
    const chunk = memory?.take(length) ?? Buffer.allocUnsafe(length);
    for (let i = 0; i < head.length; i++) chunk[i] = head.charCodeAt(i);
    chunk.set(data, head.length);
    chunk.set(CRLF, length - CRLF.length);
    const written = this.#direct.write(chunk, 0, chunk.length);
    // The short unwritten rest is queued in the socket. The next write sees that backlog, so the order is kept.
    if (written < chunk.length) socket.write(chunk.subarray(written), memory && (() => memory.release(chunk)));
    else memory?.release(chunk);
    return true;
  }

  end(): void {
    const response = this.#response;
    if (!response.destroyed && !response.writableEnded) response.end();
  }

  abort(): void {
    this.#request.destroy();
    this.#response.destroy();
  }
}
