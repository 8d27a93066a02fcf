/**
 * The transport's counters, as plain fields. The hot path increments them, and the metrics endpoint reads them on each
 * scrape. Several listeners may share one instance.
 */

/**
 * One method's values of grpc_server_started_total, handled_total, msg_received_total, msg_sent_total and
 * handling_seconds.
 */
export class MethodStats {
  /** The full method path, as in "/package.Service/Method". */
  readonly path: string;
  readonly service: string;
  readonly method: string;
  started = 0;
  /** The number of finished calls, indexed by gRPC status code. */
  readonly handledByCode: number[];
  messagesReceived = 0;
  messagesSent = 0;
  /**
   * Sum and histogram of handling times, recorded only with `measuresHandling`. The buckets are cumulative, with the
   * bounds in {@link HANDLING_SECONDS_BUCKETS}.
   */
  handlingSeconds = 0;
  readonly handlingBuckets: number[];

  constructor(path: string) {
    const slash = path.lastIndexOf("/");
    this.path = path;
    this.service = path.slice(1, slash);
    this.method = path.slice(slash + 1);
    this.handledByCode = Array.from({ length: 17 }, () => 0);
    this.handlingBuckets = HANDLING_SECONDS_BUCKETS.map(() => 0);
  }

  observeHandling(seconds: number): void {
    this.handlingSeconds += seconds;
    for (let i = HANDLING_SECONDS_BUCKETS.length - 1; i >= 0 && seconds <= HANDLING_SECONDS_BUCKETS[i]!; i--) {
      this.handlingBuckets[i]!++;
    }
  }
}

/** Upper bounds of the handling-time buckets (Prometheus defaults, as go-grpc-middleware uses them). */
export const HANDLING_SECONDS_BUCKETS: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export class TransportMetrics {
  /** Whether to measure call durations (etcd's --metrics=extensive). */
  readonly measuresHandling: boolean;
  readonly methods: Map<string, MethodStats> = new Map();
  /**
   * Bytes of gRPC messages without their length prefixes (etcd_network_client_grpc_received_bytes_total and
   * etcd_network_client_grpc_sent_bytes_total).
   */
  grpcReceivedBytes = 0;
  grpcSentBytes = 0;
  /** `connections` counts the open connections, and `connectionsTotal` all connections accepted since startup. */
  connections = 0;
  connectionsTotal = 0;
  /** Connections closed with an HTTP/2 connection error. */
  connectionErrors = 0;
  /** Failed TLS handshakes. */
  handshakeErrors = 0;

  constructor(measuresHandling = false) {
    this.measuresHandling = measuresHandling;
  }

  /** Returns a method's counters, and creates them on first use. Pass registered methods only. */
  method(path: string): MethodStats {
    let stats = this.methods.get(path);
    if (stats === undefined) {
      stats = new MethodStats(path);
      this.methods.set(path, stats);
    }
    return stats;
  }
}
