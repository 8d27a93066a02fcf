/**
 * The HTTP client interface that the peer protocol needs. `node-dialer.ts` implements it with node:http; tests and the
 * simulator have their own implementations. The caller enforces timeouts by aborting.
 */

/**
 * How long an idle connection is kept. etcd's peer listeners close idle connections after 5 s, and a request must not
 * be sent on one that is being closed.
 */
export const IDLE_CONNECTION_MS = 3000;

export interface DialRequest {
  readonly method: "GET" | "POST";
  /** A peer URL and a path: `http://10.0.0.2:2380/raft`. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /**
   * No body, a complete body, or chunks that are pulled one at a time. Each chunk has been written by the time the next
   * is requested.
   */
  readonly body: Uint8Array | AsyncIterable<Uint8Array> | undefined;
  /** True if the response is a stream that lasts while both members run. Only for requests without a body. */
  readonly isStream?: boolean;
  /**
   * Called after each step of connecting: the name lookup, the TCP connection and the TLS handshake. A caller whose
   * timeout is meant for one round trip should restart it here, because on a new TLS connection the response takes
   * three round trips.
   */
  readonly onStep?: () => void;
}

export interface Dialed {
  /** Resolves when the response headers arrive. Rejects with DialError if there is no response. */
  readonly response: Promise<DialResponse>;
  /** Aborts the request and closes its connection. Pending promises reject with DialError. */
  abort(reason: string): void;
}

/** A peer's response. The caller must read the body with exactly one of the methods below, or abort the request. */
export interface DialResponse {
  readonly status: number;
  /** Value of a header by its lowercase name. */
  header(name: string): string | undefined;
  /** Reads the whole body. Rejects with DialError if the connection fails or the body exceeds `bytesMax`. */
  body(bytesMax: number): Promise<Uint8Array>;
  /**
   * Calls `onChunk` for each chunk as it arrives; the callee owns the chunk. Then calls `onEnd` once, with an error
   * unless the body was complete.
   */
  stream(onChunk: (chunk: Uint8Array) => void, onEnd: (error: DialError | undefined) => void): void;
  /** Reads the body with back-pressure. Not available for `isStream` requests. Fails with DialError. */
  chunks?(): AsyncIterable<Uint8Array>;
}

export interface PeerDialer {
  dial(request: DialRequest): Dialed;
  /** Closes idle connections. */
  close(): void;
}

/** The peer could not be reached, or the connection was lost before the exchange was complete. */
export class DialError extends Error {
  override readonly name = "DialError";
  /** True if one side rejected the other's certificate, or the TLS handshake failed for another reason. */
  readonly isTlsRefusal: boolean;

  constructor(message: string, options: ErrorOptions & { readonly isTlsRefusal?: boolean } = {}) {
    super(message, options);
    this.isTlsRefusal = options.isTlsRefusal ?? false;
  }

  /** True if no connection was established, so that any other dial to this peer would currently fail too. */
  get isUnconnected(): boolean {
    if (this.isTlsRefusal) return true;
    const syscall = this.#systemError?.syscall;
    return syscall === "connect" || syscall === "getaddrinfo";
  }

  /** True if the peer's host responded that nothing listens on the port. */
  get isPortClosed(): boolean {
    return this.#systemError?.code === "ECONNREFUSED";
  }

  get #systemError(): NodeJS.ErrnoException | undefined {
    const first: unknown = this.cause instanceof AggregateError ? this.cause.errors[0] : this.cause;
    return first instanceof Error ? first : undefined;
  }
}
