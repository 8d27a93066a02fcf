/**
 * How many connections there may be, and what each may use and do. Defaults are wide for ordinary clients and narrow
 * for floods.
 */
export interface TransportLimits {
  /** Open connections of all transports that share their metrics; further ones are closed as they come. */
  readonly connectionsMax: number;
  /** Largest gRPC request message (etcd: max-request-bytes plus 512 KiB). */
  readonly messageBytesMax: number;
  /** SETTINGS_MAX_CONCURRENT_STREAMS; Infinity announces none, as etcd does by default. */
  readonly concurrentStreamsMax: number;
  /**
   * SETTINGS_MAX_HEADER_LIST_SIZE, and the largest head of HTTP/1.1 (Go's limit there). A call whose list is larger is
   * refused alone.
   */
  readonly headerListBytesMax: number;
  /**
   * Largest header block as it is encoded: what a connection holds of an unfinished one. Beyond it the connection ends.
   */
  readonly headerBlockBytesMax: number;
  /** Receive window of each stream. */
  readonly streamWindowBytes: number;
  /** Receive window of the connection. */
  readonly connectionWindowBytes: number;
  /**
   * Bytes of incomplete or unanswered request messages, and of large header lists of open calls, held for one
   * connection.
   */
  readonly gatheredBytesMax: number;
  /** `send` returns false from here on; `onDrain` comes below a quarter of it. */
  readonly sendHighWaterBytes: number;
  /** A socket that takes nothing for this long is closed. */
  readonly stallTimeoutMs: number;
  /** How often stalls are looked for. */
  readonly sweepIntervalMs: number;
  /**
   * From connect to the first request's bytes that tell HTTP/1.1 from HTTP/2, for the TLS handshake, and for the
   * SETTINGS of HTTP/2.
   */
  readonly handshakeTimeoutMs: number;
  /**
   * Calls that the client cuts short (by a reset, a refused message, a deadline), where open ones are limited: a burst,
   * then so many a second.
   */
  readonly resetBurst: number;
  readonly resetsPerSecond: number;
  /**
   * HTTP/1.1: time for the head of a request (HTTP/2: for a header block, and for a frame to go on), and for the whole
   * request (0: no limit, where bodies may stay open).
   */
  readonly http1HeaderTimeoutMs: number;
  readonly http1RequestTimeoutMs: number;
  /** HTTP/1.1: from a response to the next request; 0: no limit. */
  readonly http1IdleTimeoutMs: number;
}

/** The window up to which grpc-go grows its own. */
export const WINDOW_BYTES_MAX: number = 16 * 1024 * 1024;

/**
 * For a server that takes requests of this size. Each is sent without waiting for a window, as to etcd on a connection
 * in use.
 */
export function requestLimits(messageBytesMax: number): Pick<TransportLimits, "messageBytesMax" | "streamWindowBytes"> {
  const streamWindowBytes = Math.min(Math.max(messageBytesMax, DEFAULT_LIMITS.streamWindowBytes), WINDOW_BYTES_MAX);
  return { messageBytesMax, streamWindowBytes };
}

export const DEFAULT_LIMITS: TransportLimits = {
  connectionsMax: Number.POSITIVE_INFINITY,
  messageBytesMax: 1.5 * 1024 * 1024 + 512 * 1024,
  concurrentStreamsMax: Number.POSITIVE_INFINITY,
  headerListBytesMax: 1024 * 1024,
  headerBlockBytesMax: 4 * 1024 * 1024,
  streamWindowBytes: 1024 * 1024,
  connectionWindowBytes: WINDOW_BYTES_MAX,
  gatheredBytesMax: 256 * 1024 * 1024,
  sendHighWaterBytes: 65536,
  stallTimeoutMs: 120_000,
  sweepIntervalMs: 5000,
  handshakeTimeoutMs: 10_000,
  resetBurst: 20_000,
  resetsPerSecond: 2000,
  http1HeaderTimeoutMs: 60_000,
  http1RequestTimeoutMs: 300_000,
  http1IdleTimeoutMs: 120_000,
};
