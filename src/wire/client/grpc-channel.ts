/**
 * A gRPC client on one connection: dialing, unary calls with promises or callbacks, and streams. The layer above
 * handles reconnecting and endpoint selection, using `onClosed`, `onDraining` and `CallStatus.unprocessed`.
 */

import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { joinHostPort } from "../../base/go/go-address.ts";
import type { Clock } from "../../base/io/clock.ts";
import { headerText } from "../grpc/format/status.ts";
import { formatTimeout } from "../grpc/format/timeout.ts";
import { PreparedBlock } from "../http2/format/hpack-encoder.ts";
import type { ClientConnection } from "./client-connection.ts";
import { Dialling, type DialOptions } from "./dialling.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "./grpc-client-call.ts";
import { GrpcError } from "./grpc-error.ts";

export interface ChannelOptions extends DialOptions {
  /** The `:authority` header of calls. Defaults to the dialed address. */
  readonly authority?: string | undefined;
  readonly userAgent?: string | undefined;
  /** Metadata sent with every call. Keys are lowercase, and values are text (base64 for "-bin" keys). */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

export interface CallOptions {
  /** The call fails with DeadlineExceeded after this time. */
  readonly timeoutMs?: number | undefined;
  /** Metadata sent in addition to the channel's metadata. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

const HEADS_MAX = 256;
/** Longer header lists are not cached, because a proxy's clients control the metadata, which can reach a megabyte. */
const HEAD_LENGTH_MAX = 4096;
/** How long a server that refused a call is avoided. The next call then finds out whether it has recovered. */
const AVOID_MS = 10_000;
const NO_CALL_OPTIONS: CallOptions = {};

export class GrpcChannel {
  readonly #connection: ClientConnection;
  readonly #clock: Clock;
  readonly #scheme: string;
  readonly #authority: string;
  readonly #userAgent: string;
  #metadata: Readonly<Record<string, string>>;
  /** Cache of pre-encoded request headers, keyed by path and per-call metadata. */
  #heads = new Map<string, PreparedBlock>();

  private constructor(connection: ClientConnection, options: ChannelOptions) {
    this.#connection = connection;
    this.#clock = options.clock;
    this.#scheme = options.tls === undefined ? "http" : "https";
    this.#authority = options.authority ?? authorityOf(options.address);
    this.#userAgent = options.userAgent ?? "etcd-ts";
    this.#metadata = options.metadata ?? {};
  }

  /** Dials; resolves once the server has shown that it speaks HTTP/2. Rejects with {@link GrpcError} Unavailable. */
  static async dial(options: ChannelOptions): Promise<GrpcChannel> {
    return await GrpcChannel.startDialling(options).channel;
  }

  /** Like {@link dial}, but cancellable: after `giveUp()`, the `channel` promise rejects. */
  static startDialling(options: ChannelOptions): { readonly channel: Promise<GrpcChannel>; giveUp(): void } {
    const dialling = new Dialling(options);
    return {
      channel: dialling.connection.then((connection) => new GrpcChannel(connection, options)),
      giveUp: () => dialling.giveUp(),
    };
  }

  /** False once the channel accepts no new calls. */
  get usable(): boolean {
    return !this.#connection.draining && !this.#connection.ended;
  }

  /** True if the server has recently refused a call, as a member does that cannot keep up (ADR 0069). */
  get isAvoided(): boolean {
    const { refusedAtMs } = this.#connection;
    return refusedAtMs !== undefined && this.#clock.now() - refusedAtMs < AVOID_MS;
  }

  /** The keepalive options to use for the next connection to this server. */
  get nextKeepalive(): ChannelOptions["keepalive"] {
    return this.#connection.nextKeepalive;
  }

  get activeCalls(): number {
    return this.#connection.streams.size;
  }

  get receivedBytes(): number {
    return this.#connection.socket.bytesRead;
  }

  /** Replaces the metadata that is sent with every later call, for example with a new auth token. */
  setMetadata(metadata: Readonly<Record<string, string>>): void {
    this.#metadata = metadata;
    this.#heads = new Map();
  }

  /** Opens a call. Send messages with the returned object; responses go to `listener`. */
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

  /** Makes a unary call and resolves to its response. Rejects with {@link GrpcError}. */
  unary(path: string, request: Uint8Array, options: CallOptions = NO_CALL_OPTIONS): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.open(path, new UnaryListener(resolve, reject), options).sendLast(request);
    });
  }

  /** Like {@link unary}, but with callbacks. Returns the call, which can be cancelled. */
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

  /** Lets open calls finish, then closes the channel. */
  drain(): void {
    this.#connection.drain();
  }

  /** Closes the channel. Open calls fail with Unavailable and this reason. */
  close(reason = "the channel was closed"): void {
    this.#connection.close(reason);
  }
}

/** Collects the single response of a unary call. */
class UnaryListener implements CallListener {
  readonly #onReply: (reply: Uint8Array) => void;
  readonly #onError: (error: GrpcError) => void;
  #reply: Uint8Array | undefined;
  #replies = 0;

  constructor(onReply: (reply: Uint8Array) => void, onError: (error: GrpcError) => void) {
    this.#onReply = onReply;
    this.#onError = onError;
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
