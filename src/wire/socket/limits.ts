/**
 * Limits on the number of connections and on each connection's resources. The defaults are generous for ordinary
 * clients and strict on floods.
 */
export interface TransportLimits {
  /**
   * The limit on open connections, over all transports that share one `TransportMetrics`. Excess connections are closed
   * on arrival.
   */
  readonly connectionsMax: number;
  /** Largest gRPC request message (etcd: max-request-bytes plus 512 KiB). */
  readonly messageBytesMax: number;
  /** SETTINGS_MAX_CONCURRENT_STREAMS. With Infinity no limit is announced, which is etcd's default. */
  readonly concurrentStreamsMax: number;
  /**
   * SETTINGS_MAX_HEADER_LIST_SIZE, and the limit on HTTP/1.1 request headers (the same as Go's). Exceeding it fails
   * only that call.
   */
  readonly headerListBytesMax: number;
  /**
   * The largest HPACK-encoded header block, which bounds the memory for an incomplete one. Exceeding it closes the
   * connection.
   */
  readonly headerBlockBytesMax: number;
  /** Receive window of each stream. */
  readonly streamWindowBytes: number;
  /** Receive window of the connection. */
  readonly connectionWindowBytes: number;
  /**
   * The bytes that one connection may buffer for requests that are incomplete or await a response, and for large header
   * lists of open calls.
   */
  readonly gatheredBytesMax: number;
  /** `send` returns false once this many bytes are queued. `onDrain` is called when a quarter of that is left. */
  readonly sendHighWaterBytes: number;
  /** A connection whose peer reads nothing for this long is closed. */
  readonly stallTimeoutMs: number;
  /** The interval between checks for stalled connections. */
  readonly sweepIntervalMs: number;
  /**
   * The timeout for each of: the first bytes that identify the protocol, the TLS handshake, and the first HTTP/2
   * SETTINGS frame.
   */
  readonly handshakeTimeoutMs: number;
  /**
   * Token bucket (burst and rate) for calls that the client aborts by a reset, a rejected message or a deadline. It
   * applies only if concurrent streams are limited.
   */
  readonly resetBurst: number;
  readonly resetsPerSecond: number;
  /**
   * `http1HeaderTimeoutMs` limits the time to receive the headers of an HTTP/1.1 request. It also applies to an HTTP/2
   * header block, and to a frame that makes no progress. `http1RequestTimeoutMs` limits the time to receive a whole
   * HTTP/1.1 request (0: no limit, for streaming bodies).
   */
  readonly http1HeaderTimeoutMs: number;
  readonly http1RequestTimeoutMs: number;
  /** How long an HTTP/1.1 connection may be idle between requests. 0 means no limit. */
  readonly http1IdleTimeoutMs: number;
}

/** The largest size to which grpc-go grows its flow-control windows. */
export const WINDOW_BYTES_MAX: number = 16 * 1024 * 1024;

/**
 * The limits for a server that accepts requests of this size. The stream window holds a whole request, so a client need
 * not wait for a WINDOW_UPDATE, as with etcd on a warmed-up connection.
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
