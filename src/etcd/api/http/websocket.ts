/**
 * The JSON gateway over WebSocket, like grpc-websocket-proxy in etcd. A connection acts as one POST request to the path
 * that it was opened on. Each client message is one line of the request body, and each line of the response is one text
 * message. Browsers cannot set headers on a WebSocket, so the token comes in `Sec-WebSocket-Protocol: Bearer, <token>`
 * or in the cookie `token`.
 */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { ServerOptions, WebSocket, WebSocketServer } from "ws";
import { utf8 } from "../../../base/bytes.ts";
import { Fifo } from "../../../base/collections/fifo.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { packageRequire } from "../../../base/io/package-files.ts";
import { Drained } from "../../../wire/http/drained.ts";
import { ClientGoneError, type HttpExchange, type HttpHandler } from "../../../wire/http/http-exchange.ts";
import type { UpgradeHandler, UpgradeRequest } from "../../../wire/http/upgrade.ts";
import type { Charge } from "../../../wire/socket/charge.ts";
import type { ConnectionInfo } from "../../../wire/socket/connection-info.ts";
import { closeWithin } from "../../../wire/socket/lingering-close.ts";
import { type AccessControl, rewritten } from "./access-control.ts";
import { LineFramer } from "./websocket-lines.ts";

/** Status codes of a close frame (RFC 6455 section 7.4.1). */
const CloseCode = { Normal: 1000, GoingAway: 1001 } as const;
const BAD_REQUEST =
  "HTTP/1.1 400 Bad Request\r\nSec-Websocket-Version: 13\r\nContent-Type: text/plain; charset=utf-8\r\n" +
  "Content-Length: 12\r\nConnection: close\r\n\r\nBad Request\n";
const NEWLINE = Uint8Array.of(10);
/** Reading from the socket pauses when the queue of received input is longer than this. */
const QUEUE_MAX = 64;
/** The memory overhead of each entry in the input queue. One socket read can hold ten thousand empty messages. */
const QUEUED_OVERHEAD_BYTES = 128;
/** The memory overhead of each socket read or fragment that is kept for an incomplete message. */
const PART_OVERHEAD_BYTES = 256;
/** A socket read of this size can hold thousands of frames, so the next read waits for the next turn. */
const FULL_READ_BYTES = 16_384;
/** How long the client has to close the connection after the server has sent everything. */
const CLOSE_TIMEOUT_MS = 30_000;

export interface WebSocketOptions {
  readonly access: AccessControl;
  readonly gateway: HttpHandler;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The maximum size of a client message in bytes. */
  readonly messageBytesMax: number;
}

/** Returns a handler that accepts WebSocket handshakes under /v3/. Other requests continue as plain HTTP. */
export function webSocketGateway(options: WebSocketOptions): UpgradeHandler {
  let server: WebSocketServer | undefined;
  return (upgrade) => {
    const request = { ...upgrade, path: rewritten(upgrade.path) };
    if (!request.path.startsWith("/v3/") || request.method !== "GET") return false;
    if (!hasToken(request.header("connection"), "upgrade") || !hasToken(request.header("upgrade"), "websocket"))
      return false;
    // Decline the upgrade. The plain HTTP handler then rejects the request with the usual error.
    if (options.access.refusal(request) !== undefined) return false;
    try {
      server ??= webSocketServer(options.messageBytesMax);
    } catch (error) {
      // A bundled server may have no node_modules. A client's request must not stop it.
      options.logger.warn("failed to load the package ws", { error: reasonOf(error) });
      return false;
    }
    // Resume reading, because a paused socket does not notice that the client has closed.
    request.socket.once("finish", () => closeWithin(request.socket.resume(), CLOSE_TIMEOUT_MS, options.clock));
    server.handleUpgrade(handshakeOf(request), request.socket, Buffer.alloc(0), (webSocket) =>
      options.gateway(new WebSocketExchange(request, webSocket, options)),
    );
    return true;
  };
}

function hasToken(value: string | undefined, token: string): boolean {
  return (value ?? "").split(",").some((each) => each.trim().toLowerCase() === token);
}

function webSocketServer(maxPayload: number): WebSocketServer {
  const ws = packageRequire(import.meta.url)("ws") as typeof import("ws");
  const options: ServerOptions & { closeTimeout: number } = {
    noServer: true,
    clientTracking: false,
    maxPayload,
    autoPong: false,
    // Like etcd, leave invalid text to the JSON parser.
    skipUTF8Validation: true,
    // This timer would also run while a slow client reads the last response. CLOSE_TIMEOUT_MS starts after that.
    closeTimeout: 2 ** 31 - 1,
  };
  return new ws.WebSocketServer(options).on("wsClientError", (_error, socket) => socket.end(BAD_REQUEST));
}

/** The request as `ws` gets it. Unlike etcd, `ws` would accept version 8, and refuse some characters in a token. */
function handshakeOf(request: UpgradeRequest): IncomingMessage {
  const headers = {
    upgrade: "websocket",
    "sec-websocket-key": request.header("sec-websocket-key"),
    "sec-websocket-version": request.header("sec-websocket-version") === "13" ? "13" : undefined,
    "sec-websocket-protocol": request.header("sec-websocket-protocol")?.startsWith("Bearer") ? "Bearer" : undefined,
  };
  return { method: "GET", headers } as IncomingMessage;
}

/** The private fields in which `ws` keeps an incomplete message. The tests fail if a new version changes them. */
interface Receiver {
  /** The socket reads that were not parsed yet, of which the first may be a part. */
  readonly _buffers: readonly Buffer[];
  readonly _bufferedBytes: number;
  readonly _fragments: readonly Buffer[];
  readonly _messageLength: number;
  /** The current frame's masking key, which keeps its whole socket read in memory. */
  readonly _mask: Buffer | undefined;
}

/** The memory that is held for an incomplete message. */
function receivedBytes(webSocket: WebSocket): number {
  const { _buffers, _bufferedBytes, _fragments, _messageLength, _mask } = (
    webSocket as unknown as { _receiver: Receiver }
  )._receiver;
  const parsedBytes =
    (_buffers[0]?.byteOffset ?? 0) + (_mask?.buffer === _buffers[0]?.buffer ? 0 : (_mask?.buffer.byteLength ?? 0));
  return parsedBytes + _bufferedBytes + _messageLength + PART_OVERHEAD_BYTES * (_buffers.length + _fragments.length);
}

/** Returns the handshake's token as the value of an Authorization header. */
function authorizationOf(request: UpgradeRequest): string | undefined {
  // Use a regular expression: splitting a megabyte of semicolons would take half a second.
  const cookie = /(?:^|;)\s*token(?:=([^;]*)|\s*(?:;|$))/.exec(request.header("cookie") ?? "");
  if (cookie !== null) return `Bearer ${(cookie[1] ?? "").trimEnd().replace(/^"(.*)"$/, "$1")}`;
  const protocol = request.header("sec-websocket-protocol");
  const token = protocol === undefined ? undefined : /Bearer,(.*)$/s.exec(protocol)?.[1];
  return token === undefined ? undefined : `Bearer ${token.trim()}`;
}

class WebSocketExchange implements HttpExchange {
  readonly method = "POST";
  path: string;
  readonly query: string;
  readonly httpVersion = "1.1";
  readonly connection: ConnectionInfo;
  readonly charge: Charge;
  /** Unused: the handshake response has already sent the only HTTP headers. */
  commonHeaders = {};
  cancelled = false;
  onCancel: (() => void) | undefined;
  readonly #request: UpgradeRequest;
  readonly #authorization: string | undefined;
  readonly #socket: Duplex;
  readonly #drained: Drained;
  /** The payload of the latest ping whose pong has not been sent yet. */
  #ping: Uint8Array | undefined;
  readonly #webSocket: WebSocket;
  readonly #queue = new Fifo<Uint8Array>();
  #queuedBytes = 0;
  /**
   * "idle" until the first message arrives, then "asked". "dismissed" means that the server started to shut down while
   * the connection was idle, so no request is served.
   */
  #state: "idle" | "asked" | "dismissed" = "idle";
  #inputEnded = false;
  #wake: (() => void) | undefined;
  readonly #lines: LineFramer;
  #ended = false;

  constructor(request: UpgradeRequest, webSocket: WebSocket, options: WebSocketOptions) {
    this.path = request.path;
    this.query = request.query;
    this.connection = request.connection;
    this.charge = request.charge;
    this.#request = request;
    this.#authorization = authorizationOf(request);
    this.#socket = request.socket;
    this.#drained = new Drained(request.socket);
    this.#webSocket = webSocket;
    this.#lines = new LineFramer((fragment, fin) => webSocket.send(fragment, { binary: false, fin }));
    // Copy each payload, because it is a view that would keep a whole socket read in memory.
    webSocket.on("message", (payload: Buffer) => this.#onMessage(new Uint8Array(payload)));
    webSocket.on("ping", (payload) => this.#onPing(new Uint8Array(payload)));
    webSocket.on("error", (error) => {
      const fields = { "remote-addr": this.connection.remoteAddress, error: error.message };
      options.logger.warn("error reading websocket message", fields);
      this.#onDisconnect();
    });
    // `ws` parses a chunk between these two listeners. The pongs for all its pings then go out in one write.
    this.#socket.prependListener("data", () => this.#socket.cork());
    this.#socket.on("data", (chunk: Uint8Array) => {
      this.#socket.uncork();
      if (webSocket.readyState !== webSocket.OPEN) this.#onDisconnect();
      this.#countFrames();
      if (chunk.length >= FULL_READ_BYTES) this.#pauseForTurn(options.clock);
    });
    this.#socket.on("error", () => this.#onDisconnect());
    this.#socket.on("close", () => this.#onDisconnect());
    request.whenDraining(() => this.#dismissIfIdle());
  }

  #dismissIfIdle(): void {
    if (this.#state !== "idle" || this.#ended) return;
    this.#state = "dismissed";
    // Do not wait for the client to close: there is no response that a TCP reset could discard.
    this.#socket.once("finish", () => this.#socket.destroy());
    this.#close(CloseCode.GoingAway);
    this.#onDisconnect();
  }

  #countFrames(): void {
    const queuedBytes = this.#queuedBytes + QUEUED_OVERHEAD_BYTES * this.#queue.length;
    this.charge.set("frames", receivedBytes(this.#webSocket) + queuedBytes);
  }

  #pauseForTurn(clock: Clock): void {
    this.#webSocket.pause();
    clock.nextTurn(() => {
      if (this.#ended) this.#socket.resume();
      else if (this.#queue.length <= QUEUE_MAX) this.#webSocket.resume();
    });
  }

  #onMessage(payload: Uint8Array): void {
    if (this.#ended) return;
    this.#state = "asked";
    this.#queue.push(payload);
    this.#queue.push(NEWLINE);
    this.#queuedBytes += payload.length + NEWLINE.length;
    if (this.#queue.length > QUEUE_MAX) this.#webSocket.pause();
    this.#wakeUp();
  }

  /**
   * Responds with a pong. If the client is not reading, only its latest ping gets a pong, once the socket drains (RFC
   * 6455 section 5.5.3).
   */
  #onPing(payload: Uint8Array): void {
    const isWaiting = this.#ping !== undefined;
    this.#ping = payload;
    if (isWaiting) return;
    const sendPong = (): void => {
      if (!this.#ended) this.#webSocket.pong(this.#ping);
      this.#ping = undefined;
    };
    if (this.#socket.writableNeedDrain) this.#drained.wait().then(sendPong, () => this.#onDisconnect());
    else sendPong();
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  /** Sends a close frame and ends the output, without waiting for the client's close frame. */
  #close(code: number): void {
    this.#webSocket.close(code);
    this.#socket.end();
  }

  #onDisconnect(): void {
    this.#inputEnded = true;
    const wasEnded = this.#ended;
    this.#ended = true;
    this.#wakeUp();
    if (wasEnded || this.cancelled) return;
    this.cancelled = true;
    const { onCancel } = this;
    this.onCancel = undefined;
    onCancel?.();
  }

  header(name: string): string | undefined {
    switch (name) {
      case "authorization":
        return this.#authorization;
      case "origin":
      case "referer":
      case "user-agent":
      case "host":
        return this.#request.header(name);
      default:
        return undefined;
    }
  }

  async *bodyStream(): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      const chunk = this.#queue.shift();
      if (chunk !== undefined) {
        this.#queuedBytes -= chunk.length;
        this.#countFrames();
        if (this.#queue.length === 0) this.#webSocket.resume();
        yield chunk;
      } else if (this.#state === "dismissed") throw new ClientGoneError("the server stops");
      else if (this.#inputEnded) return;
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }

  respond(_status: number, _headers: Readonly<Record<string, string>>, body: Uint8Array | string): void {
    void this.write(typeof body === "string" ? utf8(body) : body).catch(() => this.#onDisconnect());
    this.end();
  }

  start(): void {
    // A WebSocket has no status or headers to send.
  }

  write(chunk: Uint8Array): Promise<void> {
    if (this.#webSocket.readyState !== this.#webSocket.OPEN) this.#onDisconnect();
    if (this.#ended) return Promise.reject(new ClientGoneError("the client went away"));
    this.#lines.push(chunk);
    return this.#socket.writableNeedDrain ? this.#drained.wait() : Promise.resolve();
  }

  end(): void {
    if (this.#ended) return;
    this.#lines.endLine();
    this.#ended = true;
    this.#inputEnded = true;
    this.#wakeUp();
    this.#close(CloseCode.Normal);
    this.#socket.resume();
  }

  abort(): void {
    this.#socket.destroy();
  }
}
