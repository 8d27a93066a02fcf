/**
 * A plain HTTP request over HTTP/2 (gateway, health, metrics, peer endpoints). This is needed because Go's HTTP client
 * negotiates h2 whenever TLS offers it.
 */

import { utf8 } from "../../base/bytes.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import type { Logger } from "../../base/io/logger.ts";
import { headerText } from "../grpc/format/status.ts";
import {
  ClientGoneError,
  type HttpExchange,
  type HttpHandler,
  serveExchange,
  splitTarget,
} from "../http/http-exchange.ts";
import { RequestBody } from "../http/request-body.ts";
import { Http2ErrorCode } from "../http2/format/frame.ts";
import { Http2Stream, type StreamCarrier } from "../http2/http2-stream.ts";
import type { Charge } from "../socket/charge.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import type { HeldMemory } from "./held-memory.ts";
import type { RequestHead } from "./request-head.ts";

/** Connection-specific header fields, which HTTP/2 forbids (RFC 9113 section 8.2.2). */
const CONNECTION_FIELDS: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);

/** What an exchange needs of its connection. */
export interface ExchangeCarrier extends StreamCarrier {
  readonly context: { readonly logger: Logger };
  readonly held: HeldMemory;
  /** Schedules `handle` for a request of this size. Unless it runs immediately, returns a function that cancels it. */
  takeTurn(bytes: number, handle: () => void): (() => void) | undefined;
}

export class Http2Exchange extends Http2Stream implements HttpExchange {
  readonly method: string;
  path: string;
  readonly query: string;
  readonly httpVersion = "2";
  readonly connection: ConnectionInfo;
  commonHeaders: Readonly<Record<string, string>> = {};
  cancelled = false;
  onCancel: (() => void) | undefined;
  readonly #server: ExchangeCarrier;
  readonly #head: RequestHead;
  readonly #handler: HttpHandler | undefined;
  readonly #body: RequestBody;
  #receivedBytes = 0;
  /** Size of this request's large header list, counted in the connection's buffered request bytes. */
  #gathered = 0;
  /** Bytes of the request body that the handler has not read yet. */
  #untakenBytes = 0;
  #started = false;
  #finished = false;
  #cancelTurn: (() => void) | undefined;
  #writers: { readonly resolve: () => void; readonly reject: (error: Error) => void }[] = [];

  constructor(
    server: ExchangeCarrier,
    id: number,
    head: RequestHead,
    info: ConnectionInfo,
    handler: HttpHandler | undefined,
  ) {
    super(server, id);
    const { path, query } = splitTarget(head.path);
    this.method = head.method;
    this.path = path;
    this.query = query;
    this.connection = info;
    this.#server = server;
    this.#head = head;
    this.#handler = handler;
    this.#body = new RequestBody((bytes) => {
      this.#countUntaken(-bytes);
      this.credit(bytes);
    });
  }

  open(): void {
    this.#gathered = this.#head.countedBytes;
    if (this.#gathered > 0) this.#server.held.gather(this.#gathered);
    if (this.#gathered > 0 && !this.#server.held.takesMore(true)) {
      this.http2.resetStream(this, Http2ErrorCode.RefusedStream);
      return;
    }
    const handler = this.#handler;
    if (handler === undefined) this.#refuse();
    else this.#cancelTurn = this.#server.takeTurn(0, () => serveExchange(this, handler, this.#server.context.logger));
  }

  /** On a gRPC-only listener, rejects other content types with the same response as grpc-go. */
  #refuse(): void {
    const type = goQuote(this.#head.contentType ?? "");
    const fields = [":status", "415", "content-type", "application/grpc", "grpc-status", "3"];
    fields.push("grpc-message", `invalid gRPC request content-type ${type}`);
    this.#started = true;
    this.#server.writeHeaderBlock(this.id, this.#server.encoder.encode(fields), true);
    this.#finish();
  }

  header(name: string): string | undefined {
    return this.#head.joined(name);
  }

  bodyStream(): AsyncIterable<Uint8Array> {
    return this.#body.stream();
  }

  onData(bytes: Uint8Array, start: number, end: number, last: boolean): void {
    this.#receivedBytes += end - start;
    const announced = this.#head.contentLength;
    if (announced >= 0 && (this.#receivedBytes > announced || (last && this.#receivedBytes < announced))) {
      this.http2.resetStream(this, Http2ErrorCode.ProtocolError);
      return;
    }
    this.#body.push(bytes.subarray(start, end));
    this.#countUntaken(end - start);
  }

  #countUntaken(bytes: number): void {
    this.#untakenBytes += bytes;
    this.charge.set("frames", this.#untakenBytes);
  }

  get waitingBytes(): number {
    return this.#server.held.waitingBytes(this, this.#head, 0);
  }

  get charge(): Charge {
    return this.#server.held.chargeOf(this);
  }

  protected override onClosed(): void {
    this.#cancelTurn?.();
    this.#server.held.closed(this, this.#head);
  }

  onRemoteEnd(): void {
    if (this.#head.contentLength > this.#receivedBytes) {
      this.http2.resetStream(this, Http2ErrorCode.ProtocolError);
      return;
    }
    this.#body.end();
  }

  #release(): void {
    if (this.#gathered > 0) this.#server.held.release(this.#gathered);
    this.#gathered = 0;
  }

  onAborted(): void {
    this.#release();
    this.#body.abort();
    for (const { reject } of this.#writers) reject(new ClientGoneError("the client went away"));
    this.#writers = [];
    if (this.#finished) return;
    this.#finished = true;
    this.cancelled = true;
    const onCancel = this.onCancel;
    this.onCancel = undefined;
    onCancel?.();
  }

  respond(status: number, headers: Readonly<Record<string, string>>, body: Uint8Array | string): void {
    if (this.#started || this.#finished) return;
    this.#started = true;
    const bytes = typeof body === "string" ? utf8(body) : body;
    const fields = responseFields(status, { ...this.commonHeaders, ...headers });
    if (!fields.includes("content-length") && status !== 204 && status !== 304 && status >= 200) {
      fields.push("content-length", String(bytes.length));
    }
    const withoutBody = this.method === "HEAD" || bytes.length === 0;
    this.#server.writeHeaderBlock(this.id, this.#server.encoder.encode(fields), withoutBody);
    if (withoutBody) {
      this.#finish();
      return;
    }
    this.enqueue(bytes);
    this.#queueEnd();
  }

  start(status: number, headers: Readonly<Record<string, string>>): void {
    if (this.#started || this.#finished) return;
    this.#started = true;
    const fields = responseFields(status, { ...this.commonHeaders, ...headers });
    this.#server.writeHeaderBlock(this.id, this.#server.encoder.encode(fields), false);
  }

  write(chunk: Uint8Array): Promise<void> {
    if (this.cancelled || this.closed) return Promise.reject(new ClientGoneError("the client went away"));
    if (this.method !== "HEAD" && chunk.length > 0) {
      this.enqueue(chunk);
      this.http2.schedule(this);
    }
    if (this.queuedBytes < this.http2.limits.sendHighWaterBytes) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#writers.push({ resolve, reject });
    });
  }

  end(): void {
    if (this.#finished) return;
    if (!this.#started) {
      this.respond(200, {}, "");
      return;
    }
    this.#queueEnd();
  }

  abort(): void {
    if (!this.closed) this.http2.resetStream(this, Http2ErrorCode.Cancel);
  }

  #queueEnd(): void {
    this.#finished = true;
    this.queueEnd();
    this.http2.schedule(this);
  }

  /**
   * A gRPC client that dialed the wrong port reports the HTTP response only if END_STREAM is on the last DATA frame.
   */
  protected override get endsWithData(): boolean {
    return true;
  }

  protected writeEnd(ended = false): void {
    if (!ended) this.#server.writeDataEnd(this.id);
    this.#finish();
  }

  /** Cleans up after END_STREAM has been written. */
  #finish(): void {
    this.#finished = true;
    this.#release();
    if (this.remoteEnded) {
      this.#server.streamLocallyEnded(this);
      return;
    }
    this.localEnded = true;
    this.#body.abort();
    this.#server.abandonStream(this, Http2ErrorCode.NoError);
  }

  protected onQueueShrunk(): void {
    if (this.#writers.length === 0 || this.queuedBytes * 4 > this.http2.limits.sendHighWaterBytes) return;
    const writers = this.#writers;
    this.#writers = [];
    for (const { resolve } of writers) resolve();
  }
}

function responseFields(status: number, headers: Readonly<Record<string, string>>): string[] {
  const fields = [":status", String(status)];
  for (const [name, value] of Object.entries(headers)) {
    const lower = name.toLowerCase();
    if (!CONNECTION_FIELDS.has(lower)) fields.push(lower, headerText(value));
  }
  return fields;
}
