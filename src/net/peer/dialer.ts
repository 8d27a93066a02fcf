/**
 * HTTP requests to peers as the peer protocol needs them. `node-dialer.ts` makes them with node:http; tests and the
 * simulation put what they like in between. Deadlines are the caller's: it aborts.
 */

/**
 * How long a connection is kept that is not in use. etcd's listeners for peers close one after 5 s without a byte: a
 * request must not meet a closed one.
 */
export const IDLE_CONNECTION_MS = 3000;

export interface DialRequest {
  readonly method: "GET" | "POST";
  /** A peer URL and a path: `http://10.0.0.2:2380/raft`. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Nothing, the whole body, or pieces that are pulled one after the other: a piece was written when the next one is
   * asked for.
   */
  readonly body: Uint8Array | AsyncIterable<Uint8Array> | undefined;
  /** The response goes on for as long as both sides live. Without a body only. */
  readonly isStream?: boolean;
  /**
   * Called when the name is found, the connection made, the TLS handshake done. A deadline that is meant for one round
   * trip begins anew then: with TLS the answer comes after three.
   */
  readonly onStep?: () => void;
}

export interface Dialed {
  /** The head of the response. Rejects with DialError when there is none. */
  readonly response: Promise<DialResponse>;
  /** Ends the exchange and its connection; pending promises reject with DialError. */
  abort(reason: string): void;
}

/** The body is read in one of the two ways, or the exchange is aborted. */
export interface DialResponse {
  readonly status: number;
  /** Value of a header by its lowercase name. */
  header(name: string): string | undefined;
  /** The whole body. Rejects with DialError; beyond the limit too. */
  body(bytesMax: number): Promise<Uint8Array>;
  /**
   * Hands over each chunk as it arrives (it belongs to the receiver), then says once that it ended: with an error
   * unless the body was complete.
   */
  stream(onChunk: (chunk: Uint8Array) => void, onEnd: (error: DialError | undefined) => void): void;
  /** A third way, unless the request `isStream`: the body arrives as fast as it is pulled. Fails with DialError. */
  chunks?(): AsyncIterable<Uint8Array>;
}

export interface PeerDialer {
  dial(request: DialRequest): Dialed;
  /** Closes connections that are not in use. */
  close(): void;
}

/** The peer could not be reached, or the connection was lost before the exchange was complete. */
export class DialError extends Error {
  override readonly name = "DialError";
  /** One of both sides refused the other's certificate, or their handshake failed otherwise. */
  readonly isTlsRefusal: boolean;

  constructor(message: string, options: ErrorOptions & { readonly isTlsRefusal?: boolean } = {}) {
    super(message, options);
    this.isTlsRefusal = options.isTlsRefusal ?? false;
  }

  /** No connection came about: whoever else dials the same peer now has no better luck. */
  get isUnconnected(): boolean {
    if (this.isTlsRefusal) return true;
    const first: unknown = this.cause instanceof AggregateError ? this.cause.errors[0] : this.cause;
    if (!(first instanceof Error)) return false;
    const { syscall } = first as NodeJS.ErrnoException;
    return syscall === "connect" || syscall === "getaddrinfo";
  }
}
