/**
 * A gRPC client on one connection: dialling, unary calls as promises or callbacks, streams. Reconnecting and choosing
 * among endpoints is the business of the layer above, which learns from `onClosed`, `onDraining` and
 * `CallStatus.unprocessed` what it needs.
 */

import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { joinHostPort } from "../../../base/go/go-address.ts";
import { headerText } from "../../../codec/grpc/status.ts";
import { formatTimeout } from "../../../codec/grpc/timeout.ts";
import { PreparedBlock } from "../../../codec/http2/hpack-encoder.ts";
import type { Clock } from "../../../io/clock.ts";
import type { ClientConnection } from "./client-connection.ts";
import { Dialling, type DialOptions } from "./dialling.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "./grpc-client-call.ts";
import { GrpcError } from "./grpc-error.ts";

export interface ChannelOptions extends DialOptions {
  /** The :authority of calls; the address otherwise. */
  readonly authority?: string | undefined;
  readonly userAgent?: string | undefined;
  /** Sent with every call: keys in lowercase, values as text ("-bin": base64). */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

export interface CallOptions {
  /** From now; the call ends with DeadlineExceeded afterwards. */
  readonly timeoutMs?: number | undefined;
  /** In addition to the channel's. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

const HEADS_MAX = 256;
/** Longer ones are not kept: a proxy's clients choose their metadata, up to a megabyte. */
const HEAD_LENGTH_MAX = 4096;
const NO_CALL_OPTIONS: CallOptions = {};

export class GrpcChannel {
  readonly #connection: ClientConnection;
  readonly #clock: Clock;
  readonly #scheme: string;
  readonly #authority: string;
  readonly #userAgent: string;
  #metadata: Readonly<Record<string, string>>;
  /** Prepared header lists by path and metadata. */
  #heads: Map<string, PreparedBlock>;

  private constructor(connection: ClientConnection, options: ChannelOptions) {
    this.#connection = connection;
    this.#clock = options.clock;
    this.#scheme = options.tls === undefined ? "http" : "https";
    this.#authority = options.authority ?? authorityOf(options.address);
    this.#userAgent = options.userAgent ?? "etcd-ts";
    this.#metadata = options.metadata ?? {};
    this.#heads = new Map();
  }

  /** Dials; resolves once the server has shown that it speaks HTTP/2. Rejects with {@link GrpcError} Unavailable. */
  static async dial(options: ChannelOptions): Promise<GrpcChannel> {
    return await GrpcChannel.startDialling(options).channel;
  }

  /** As {@link dial}, for callers that may stop waiting: after `giveUp` it rejects. */
  static startDialling(options: ChannelOptions): { readonly channel: Promise<GrpcChannel>; giveUp(): void } {
    const dialling = new Dialling(options);
    return {
      channel: dialling.connection.then((connection) => new GrpcChannel(connection, options)),
      giveUp: () => dialling.giveUp(),
    };
  }

  /** False once no new calls are taken. */
  get usable(): boolean {
    return !this.#connection.draining && !this.#connection.ended;
  }

  /** What to dial its server with the next time. */
  get nextKeepalive(): ChannelOptions["keepalive"] {
    return this.#connection.nextKeepalive;
  }

  get activeCalls(): number {
    return this.#connection.streams.size;
  }

  get receivedBytes(): number {
    return this.#connection.socket.bytesRead;
  }

  /** Replaces the metadata sent with every call from now on (a fresh auth token). */
  setMetadata(metadata: Readonly<Record<string, string>>): void {
    this.#metadata = metadata;
    this.#heads = new Map();
  }

  /** Opens a call; send with the returned object, hear through the listener. */
  open(path: string, listener: CallListener, options: CallOptions = NO_CALL_OPTIONS): GrpcClientCall {
    const { timeoutMs } = options;
    const timeout = timeoutMs === undefined ? undefined : formatTimeout(timeoutMs);
    const deadlineMs = timeoutMs === undefined ? undefined : this.#clock.now() + timeoutMs;
    return this.#connection.call(this.#head(path, options.metadata), timeout, deadlineMs, listener);
  }

  /** Posts an empty body to a route of etcd's JSON gateway, which a TLS port serves on the same connection. */
  post(path: string, listener: CallListener & { readonly isPlain: true }, options: CallOptions): GrpcClientCall {
    const { timeoutMs } = options;
    const metadata = Object.fromEntries(
      Object.entries({ ...this.#metadata, ...options.metadata }).map(([name, value]) => [
        name === "token" ? "authorization" : `grpc-metadata-${name}`,
        value,
      ]),
    );
    const head = new PreparedBlock([
      ...[":method", "POST", ":scheme", this.#scheme, ":path", path, ":authority", this.#authority],
      ...["content-type", "application/json", "user-agent", this.#userAgent, ...metadataFields(metadata)],
    ]);
    const timeout = timeoutMs === undefined ? undefined : formatTimeout(timeoutMs);
    const call = this.#connection.call(head, timeout, timeoutMs && this.#clock.now() + timeoutMs, listener);
    call.halfClose();
    return call;
  }

  /** One request, one reply. Rejects with {@link GrpcError}. */
  unary(path: string, request: Uint8Array, options: CallOptions = NO_CALL_OPTIONS): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.open(path, new UnaryListener(resolve, reject), options).sendLast(request);
    });
  }

  /** As {@link unary}, by callbacks. Returns the call, which can be cancelled. */
  unaryWith(
    path: string,
    request: Uint8Array,
    onReply: (reply: Uint8Array) => void,
    onError: (error: GrpcError) => void,
    options: CallOptions = NO_CALL_OPTIONS,
  ): GrpcClientCall {
    const call = this.open(path, new UnaryListener(onReply, onError), options);
    call.sendLast(request);
    return call;
  }

  #head(path: string, metadata: Readonly<Record<string, string>> | undefined): PreparedBlock {
    let key = path;
    if (metadata !== undefined) for (const name in metadata) key += `\0${name}\0${metadata[name]}`;
    let head = this.#heads.get(key);
    if (head === undefined) {
      head = new PreparedBlock([
        ":method",
        "POST",
        ":scheme",
        this.#scheme,
        ":path",
        path,
        ":authority",
        this.#authority,
        "content-type",
        "application/grpc",
        "user-agent",
        this.#userAgent,
        "te",
        "trailers",
        ...metadataFields(this.#metadata),
        ...(metadata === undefined ? [] : metadataFields(metadata)),
      ]);
      if (key.length > HEAD_LENGTH_MAX) return head;
      if (this.#heads.size >= HEADS_MAX) this.#heads.clear();
      this.#heads.set(key, head);
    }
    return head;
  }

  /** Lets open calls finish, then closes. */
  drain(): void {
    this.#connection.drain();
  }

  /** Closes; open calls end with Unavailable and this reason. */
  close(reason = "the channel was closed"): void {
    this.#connection.close(reason);
  }
}

/** Gathers the one reply of a unary call. */
class UnaryListener implements CallListener {
  readonly #onReply: (reply: Uint8Array) => void;
  readonly #onError: (error: GrpcError) => void;
  #reply: Uint8Array | undefined;
  #replies: number;

  constructor(onReply: (reply: Uint8Array) => void, onError: (error: GrpcError) => void) {
    this.#onReply = onReply;
    this.#onError = onError;
    this.#reply = undefined;
    this.#replies = 0;
  }

  onMessage(message: Uint8Array): void {
    this.#reply = message;
    this.#replies++;
  }

  onEnd(status: CallStatus): void {
    if (status.code !== GrpcCode.OK) this.#onError(new GrpcError(status));
    else if (this.#replies === 1) this.#onReply(this.#reply!);
    else {
      const message = `cardinality violation: received ${this.#replies} messages from a unary call`;
      this.#onError(new GrpcError({ ...status, code: GrpcCode.Internal, message }));
    }
  }
}

function metadataFields(metadata: Readonly<Record<string, string>>): string[] {
  const fields: string[] = [];
  for (const [name, value] of Object.entries(metadata)) fields.push(name.toLowerCase(), headerText(value));
  return fields;
}

function authorityOf(address: ChannelOptions["address"]): string {
  if ("socketPath" in address) return "localhost";
  return joinHostPort(address.host, address.port);
}
