/**
 * Starts spans for gRPC calls, like etcd's otelgrpc handler, and for the server's background work. A span with a parent
 * inherits the parent's sampling decision. A new trace is sampled by its ID (go.opentelemetry.io/otel/sdk/trace,
 * ParentBased and TraceIDRatioBased).
 */
import { GRPC_STATUS_NAMES, GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Random } from "../../base/io/random.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import { type Attributes, ETCD_SCOPE, Span, SpanKind, type SpanScope, type SpanSink } from "./span.ts";
import { parseTraceparent, TraceFlag } from "./trace-context.ts";

const PER_MILLION = 1_000_000;
/**
 * The instrumentation scope and version that etcd 3.7.1 uses, so that the same dashboards work for etcd and etcd-ts.
 */
const CALL_SCOPE: SpanScope = {
  name: "go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc",
  version: "0.68.0",
};
/** Codes that mark the span of a call as failed on the server's side. */
const FAILURES: ReadonlySet<GrpcCode> = new Set([
  GrpcCode.Unknown,
  GrpcCode.DeadlineExceeded,
  GrpcCode.Unimplemented,
  GrpcCode.Internal,
  GrpcCode.Unavailable,
  GrpcCode.DataLoss,
]);

export interface TracerOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** How many of every million traces that start in this process are sampled, from 0 to 1,000,000. */
  readonly samplingRatePerMillion: number;
  /** Receives each finished span. It must not block. */
  readonly onEnd: (span: Span) => void;
}

export class Tracer implements SpanSink {
  readonly #clock: Clock;
  readonly #random: Random;
  /** The sampling ratio. A trace is sampled if the last eight bytes of its ID, as a fraction of 2^64, are below it. */
  readonly #ratio: number;
  readonly #onEnd: (span: Span) => void;

  constructor(options: TracerOptions) {
    this.#clock = options.clock;
    this.#random = options.random;
    this.#ratio = options.samplingRatePerMillion / PER_MILLION;
    this.#onEnd = options.onEnd;
  }

  now(): number {
    return this.#clock.now();
  }

  newSpanId(): string {
    return hex64(this.#random.u64() || 1n);
  }

  ended(span: Span): void {
    this.#onEnd(span);
  }

  /**
   * Starts the span of a gRPC call, or returns undefined if the call is not sampled. `metadata` looks up a request
   * header.
   */
  call(method: string, connection: ConnectionInfo, metadata: (key: string) => string | undefined): Span | undefined {
    const header = metadata("traceparent");
    const parent = header === undefined ? undefined : parseTraceparent(header, metadata("tracestate"));
    if (parent !== undefined && (parent.flags & TraceFlag.Sampled) === 0) return undefined;
    const traceId = parent?.traceId ?? this.#sampledTraceId();
    if (traceId === undefined) return undefined;
    const name = method.slice(1);
    return new Span(
      this,
      { traceId, flags: parent?.flags ?? TraceFlag.Sampled, state: parent?.state ?? "" },
      {
        name,
        kind: SpanKind.Server,
        scope: CALL_SCOPE,
        attributes: ["rpc.method", name, "rpc.system.name", "grpc", ...addressAttributes(connection.localAddress)],
        parentSpanId: parent?.spanId ?? "",
        isParentRemote: true,
      },
    );
  }

  /** Starts a root span for the server's background work, or returns undefined if it is not sampled. */
  root(name: string, attributes: Attributes): Span | undefined {
    const traceId = this.#sampledTraceId();
    if (traceId === undefined) return undefined;
    return new Span(
      this,
      { traceId, flags: TraceFlag.Sampled, state: "" },
      { name, kind: SpanKind.Internal, scope: ETCD_SCOPE, attributes, parentSpanId: "", isParentRemote: false },
    );
  }

  #sampledTraceId(): string | undefined {
    if (this.#ratio === 0) return undefined;
    const low = this.#random.u64() || 1n;
    if (this.#ratio < 1 && Number(low) / 2 ** 64 >= this.#ratio) return undefined;
    return hex64(this.#random.u64()) + hex64(low);
  }
}

/** Ends the span of a call with its status. */
export function endCallSpan(span: Span, code: GrpcCode, message: string): void {
  if (FAILURES.has(code)) span.error = message;
  span.set("rpc.response.status_code", GRPC_STATUS_NAMES[code]!);
  span.end();
}

function hex64(value: bigint): string {
  return value.toString(16).padStart(16, "0");
}

/**
 * Splits `127.0.0.1:2379` or `[::1]:2379` into address and port attributes. Anything else, such as a Unix socket, has
 * no port.
 */
function addressAttributes(address: string): Attributes {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):(\d+)$/.exec(address);
  if (match === null) return ["server.address", address];
  return ["server.address", match[1] ?? match[2] ?? "", "server.port", Number(match[3])];
}
