/**
 * The JSON gateway over WebSocket, like grpc-websocket-proxy in etcd. A connection acts as one POST request to the path
 * that it was opened on. Each client message is one line of the request body, and each line of the response is one text
 * message. Browsers cannot set headers on a WebSocket, so the token comes in `Sec-WebSocket-Protocol: Bearer, <token>`
 * or in the cookie `token`.
 */
import { createHash } from "node:crypto";
import type { Duplex } from "node:stream";
import { utf8 } from "../../base/bytes.ts";
import { Fifo } from "../../base/collections/fifo.ts";
import type { Clock } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import { Drained } from "../../net/transport/http/drained.ts";
import { ClientGoneError, type HttpExchange, type HttpHandler } from "../../net/transport/http/http-exchange.ts";
import type { UpgradeHandler, UpgradeRequest } from "../../net/transport/http/upgrade.ts";
import type { Charge } from "../../net/transport/socket/charge.ts";
import type { ConnectionInfo } from "../../net/transport/socket/connection-info.ts";
import { closeWithin } from "../../net/transport/socket/lingering-close.ts";
import { type AccessControl, rewritten } from "./access-control.ts";
import { CloseCode, closeFrame, FrameReader, frame, Opcode } from "./websocket-frames.ts";
import { LineFramer } from "./websocket-lines.ts";

/** The constant that is hashed into Sec-WebSocket-Accept (RFC 6455 section 1.3). */
const ACCEPT_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const NEWLINE = Uint8Array.of(10);
/** Reading from the socket pauses when the queue of received input is longer than this. */
const QUEUE_MAX = 64;
/** The memory overhead of each entry in the input queue. One socket read can hold ten thousand empty messages. */
const QUEUED_OVERHEAD_BYTES = 128;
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
  return (upgrade) => {
    const request = { ...upgrade, path: rewritten(upgrade.path) };
    if (!request.path.startsWith("/v3/") || request.method !== "GET") return false;
    if (!hasToken(request.header("connection"), "upgrade") || !hasToken(request.header("upgrade"), "websocket"))
      return false;
    // Decline the upgrade. The plain HTTP handler then rejects the request with the usual error.
    if (options.access.refusal(request) !== undefined) return false;
    // Resume reading, because a paused socket does not notice that the client has closed.
    request.socket.once("finish", () => closeWithin(request.socket.resume(), CLOSE_TIMEOUT_MS, options.clock));
    const key = request.header("sec-websocket-key") ?? "";
    if (request.header("sec-websocket-version") !== "13" || !/^[A-Za-z0-9+/]{22}==$/.test(key)) {
      request.socket.end(
        "HTTP/1.1 400 Bad Request\r\nSec-Websocket-Version: 13\r\nContent-Type: text/plain; charset=utf-8\r\n" +
          "Content-Length: 12\r\nConnection: close\r\n\r\nBad Request\n",
      );
      return true;
    }
    request.socket.write(handshake(key, request.header("sec-websocket-protocol") ?? ""));
    options.gateway(new WebSocketExchange(request, options));
    return true;
  };
}

function hasToken(value: string | undefined, token: string): boolean {
  return (value ?? "").split(",").some((each) => each.trim().toLowerCase() === token);
}

function handshake(key: string, protocol: string): string {
  const accept = createHash("sha1")
    .update(key + ACCEPT_GUID)
    .digest("base64");
  const chosen = protocol.startsWith("Bearer") ? "Sec-WebSocket-Protocol: Bearer\r\n" : "";
  return `HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n${chosen}\r\n`;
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
  cancelled: boolean;
  onCancel: (() => void) | undefined;
  readonly #request: UpgradeRequest;
  readonly #authorization: string | undefined;
  readonly #socket: Duplex;
  readonly #drained: Drained;
  /** The payload of the latest ping whose pong has not been sent yet. */
  #ping: Uint8Array | undefined;
  readonly #reader: FrameReader;
  readonly #queue: Fifo<Uint8Array>;
  #queuedBytes: number;
  /**
   * "idle" until the first message arrives, then "asked". "dismissed" means that the server started to shut down while
   * the connection was idle, so no request is served.
   */
  #state: "idle" | "asked" | "dismissed";
  #inputEnded: boolean;
  #wake: (() => void) | undefined;
  readonly #lines: LineFramer;
  #ended: boolean;

  constructor(request: UpgradeRequest, options: WebSocketOptions) {
    this.path = request.path;
    this.query = request.query;
    this.connection = request.connection;
    this.charge = request.charge;
    this.cancelled = false;
    this.onCancel = undefined;
    this.#request = request;
    this.#authorization = authorizationOf(request);
    this.#socket = request.socket;
    this.#drained = new Drained(request.socket);
    this.#ping = undefined;
    this.#queue = new Fifo();
    this.#queuedBytes = 0;
    this.#state = "idle";
    this.#inputEnded = false;
    this.#wake = undefined;
    this.#lines = new LineFramer((bytes) => void this.#socket.write(bytes));
    this.#ended = false;
    this.#reader = new FrameReader(
      {
        message: (payload) => this.#onMessage(payload),
        ping: (payload) => this.#onPing(payload),
        closed: () => this.#close(CloseCode.Normal),
        failed: (code) => {
          options.logger.warn("error reading websocket message", {
            "remote-addr": this.connection.remoteAddress,
            code,
          });
          this.#close(code);
        },
      },
      options.messageBytesMax,
    );
    this.#socket.on("data", (chunk: Uint8Array) => {
      // Cork the socket, so that the pongs for all pings in this chunk go out in one write.
      this.#socket.cork();
      this.#reader.push(chunk);
      this.#socket.uncork();
      this.#countFrames();
      if (chunk.length >= FULL_READ_BYTES) this.#pauseForTurn(options.clock);
    });
    this.#socket.on("error", () => this.#onDisconnect());
    this.#socket.on("close", () => this.#onDisconnect());
    this.#socket.on("end", () => this.#socket.end());
    request.whenDraining(() => this.#dismissIfIdle());
  }

  #dismissIfIdle(): void {
    if (this.#state !== "idle" || this.#ended) return;
    this.#state = "dismissed";
    // Do not wait for the client to close: there is no response that a TCP reset could discard.
    this.#socket.once("finish", () => this.#socket.destroy());
    this.#close(CloseCode.GoingAway);
  }

  #countFrames(): void {
    this.charge.set("frames", this.#reader.heldBytes + this.#queuedBytes + QUEUED_OVERHEAD_BYTES * this.#queue.length);
  }

  #pauseForTurn(clock: Clock): void {
    this.#socket.pause();
    clock.nextTurn(() => {
      if (this.#ended || this.#queue.length <= QUEUE_MAX) this.#socket.resume();
    });
  }

  #onMessage(payload: Uint8Array): void {
    if (this.#ended) return;
    this.#state = "asked";
    this.#queue.push(payload);
    this.#queue.push(NEWLINE);
    this.#queuedBytes += payload.length + NEWLINE.length;
    if (this.#queue.length > QUEUE_MAX) this.#socket.pause();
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
      if (!this.#ended) this.#socket.write(frame(Opcode.Pong, this.#ping!));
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

  /** Sends a close frame and cancels the request, after a client's close, a protocol error or a server shutdown. */
  #close(code: CloseCode): void {
    if (!this.#ended) this.#socket.end(closeFrame(code));
    this.#onDisconnect();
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
        if (this.#queue.length === 0) this.#socket.resume();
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
    this.#socket.end(closeFrame(CloseCode.Normal));
    this.#socket.resume();
  }

  abort(): void {
    this.#socket.destroy();
  }
}
