/**
 * Sends finished spans to a collector in batches, with OTLP over gRPC. The queue is limited in spans and bytes. Spans
 * that do not fit are dropped and counted, so callers never block. Limits and retries follow the Go SDK
 * (sdk/trace/batch_span_processor.go, otlptracegrpc).
 *
 * A batch is retried for at most ten seconds and then dropped, so an unreachable collector costs only a full queue and
 * one call at a time.
 */
import { contiguous } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { type Clock, type Timer, yieldTurn } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { Pauses } from "../../base/io/pauses.ts";
import type { Random } from "../../base/io/random.ts";
import { encodeExport, spanBytesMax } from "../tracing/otlp.ts";
import type { Attributes, Span } from "../tracing/span.ts";
import { GrpcChannel } from "./grpc-channel.ts";
import { GrpcError } from "./grpc-error.ts";
import { type ProxyChoice, proxyOf } from "./proxy-from-environment.ts";

const EXPORT_PATH = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
// DIVERGES: etcd limits neither the queue nor a batch in bytes (ADR 0021).
/** The limit on the total size of queued spans. */
const QUEUE_BYTES_MAX = 16 * 1024 * 1024;
/** The size limit of one export request. Collectors accept messages of up to 4 MiB. */
const BATCH_BYTES_MAX = 3 * 1024 * 1024;
/** The number of spans encoded per turn. */
const SLICE_SPANS = 128;
const EXPORT_TIMEOUT_MS = 10_000;
const RETRY_MS = 5000;
const CLOSE_TIMEOUT_MS = 3000;
/** The minimum time between logged warnings about failed exports. */
const WARNING_INTERVAL_MS = 60_000;
const RETRYABLE: ReadonlySet<GrpcCode> = new Set([
  GrpcCode.Canceled,
  GrpcCode.DeadlineExceeded,
  GrpcCode.Aborted,
  GrpcCode.OutOfRange,
  GrpcCode.Unavailable,
  GrpcCode.DataLoss,
]);

export interface BatchLimits {
  /** The maximum number of queued spans. */
  readonly queueMax: number;
  /** The maximum number of spans per export request. */
  readonly batchMax: number;
  /** How long a partial batch waits for more spans. */
  readonly delayMs: number;
}

const DEFAULT_BATCH_LIMITS: BatchLimits = { queueMax: 2048, batchMax: 512, delayMs: 5000 };

export interface SpanExporterOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /**
   * The collector's `host:port`, or one of gRPC's target forms: `dns:///host:port`, `passthrough:///host:port`,
   * `unix:path`, `unix:///path`.
   */
  readonly address: string;
  /** Chooses an HTTP proxy for the collector. If absent, the collector is dialed directly. */
  readonly proxyFor?: ProxyChoice | undefined;
  /** Headers for each export call, such as credentials. Names are lowercase. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The OpenTelemetry resource: attributes that identify this process, and apply to all its spans. */
  readonly resource: Attributes;
  readonly limits?: BatchLimits | undefined;
}

export class SpanExporter {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #address: string;
  readonly #proxyFor: ProxyChoice | undefined;
  readonly #headers: SpanExporterOptions["headers"];
  readonly #resource: Attributes;
  readonly #limits: BatchLimits;
  #queue: Span[] = [];
  #queuedBytes = 0;
  #timer: Timer | undefined;
  #channel: GrpcChannel | undefined;
  /** The export in progress, if any. It settles when sending stops. */
  #sending: Promise<void> | undefined;
  #closed = false;
  /** The delays between retries, which `close()` cuts short. */
  readonly #pauses: Pauses;
  #warnedMs = Number.NEGATIVE_INFINITY;
  /** The number of spans dropped because the queue was full or their batch could not be sent. */
  dropped = 0;

  constructor(options: SpanExporterOptions) {
    this.#clock = options.clock;
    this.#random = options.random;
    this.#logger = options.logger;
    this.#address = options.address;
    this.#proxyFor = options.proxyFor;
    this.#headers = options.headers;
    this.#resource = options.resource;
    this.#limits = options.limits ?? DEFAULT_BATCH_LIMITS;
    this.#pauses = new Pauses(options.clock);
  }

  get queued(): number {
    return this.#queue.length;
  }

  /** Queues a finished span, without blocking. */
  add(span: Span): void {
    const bytes = spanBytesMax(span);
    if (this.#closed || this.#queue.length >= this.#limits.queueMax || this.#queuedBytes + bytes > QUEUE_BYTES_MAX) {
      this.dropped++;
      return;
    }
    this.#queue.push(span);
    this.#queuedBytes += bytes;
    if (this.#sending !== undefined) return;
    if (this.#queue.length >= this.#limits.batchMax) this.#send();
    else this.#timer ??= this.#clock.setTimer(this.#limits.delayMs, () => this.#send());
  }

  #send(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#sending !== undefined || this.#queue.length === 0) return;
    this.#sending = this.#sendAll().finally(() => {
      this.#sending = undefined;
      if (this.#queue.length > 0 && !this.#closed)
        this.#timer = this.#clock.setTimer(this.#limits.delayMs, () => this.#send());
    });
  }

  /** Sends one batch, and then further batches while they are full. After `close()`, sends everything. */
  async #sendAll(): Promise<void> {
    do {
      const batch = this.#takeBatch();
      const request = await this.#encode(batch);
      try {
        await this.#export(request, this.#clock.now() + EXPORT_TIMEOUT_MS);
      } catch (error) {
        this.dropped += batch.length;
        this.#warn(error);
      }
    } while (this.#queue.length > 0 && (this.#closed || this.#queue.length >= this.#limits.batchMax));
  }

  #takeBatch(): Span[] {
    let count = 0;
    let bytes = 0;
    while (count < this.#queue.length && count < this.#limits.batchMax) {
      const next = spanBytesMax(this.#queue[count]!);
      if (count > 0 && bytes + next > BATCH_BYTES_MAX) break;
      bytes += next;
      count++;
    }
    const batch = this.#queue.slice(0, count);
    this.#queue = this.#queue.slice(count);
    this.#queuedBytes -= bytes;
    return batch;
  }

  /**
   * Encodes a batch in slices of one or two milliseconds. Concatenated protobuf messages decode as one message with the
   * repeated fields of all.
   */
  async #encode(batch: readonly Span[]): Promise<Uint8Array> {
    const offsetMs = this.#clock.wallNow() - this.#clock.now();
    const parts: Uint8Array[] = [];
    for (let at = 0; at < batch.length; at += SLICE_SPANS) {
      await yieldTurn(this.#clock);
      parts.push(encodeExport(this.#resource, batch.slice(at, at + SLICE_SPANS), offsetMs));
    }
    return contiguous(parts);
  }

  async #export(request: Uint8Array, endMs: number): Promise<void> {
    for (;;) {
      const leftMs = endMs - this.#clock.now();
      try {
        if (this.#channel?.usable !== true) this.#channel = await this.#dial(leftMs);
        await this.#channel.unary(EXPORT_PATH, request, { timeoutMs: Math.max(1, endMs - this.#clock.now()) });
        return;
      } catch (error) {
        const isRetryable = error instanceof GrpcError && RETRYABLE.has(error.code);
        const waitMs = (RETRY_MS * (500 + this.#random.integer(1001))) / 1000;
        if (!isRetryable || this.#closed || this.#clock.now() + waitMs >= endMs) throw error;
        await this.#pauses.wait(waitMs);
      }
    }
  }

  #dial(timeoutMs: number): Promise<GrpcChannel> {
    const { address, authority } = collectorAddress(this.#address);
    return GrpcChannel.dial({
      clock: this.#clock,
      address,
      proxy: proxyOf(address, this.#proxyFor),
      authority,
      metadata: this.#headers,
      userAgent: "OTel-OTLP-Exporter-etcd-ts",
      dialTimeoutMs: Math.max(1, timeoutMs),
    });
  }

  #warn(error: unknown): void {
    const now = this.#clock.now();
    if (now - this.#warnedMs < WARNING_INTERVAL_MS) return;
    this.#warnedMs = now;
    this.#logger.warn("failed to export spans", {
      address: this.#address,
      "dropped-spans": this.dropped,
      error: reasonOf(error),
    });
  }

  /** Sends the queued spans, waiting at most three seconds. Spans added later are dropped. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#timer?.cancel();
    this.#pauses.end();
    let timer: Timer | undefined;
    const timeout = new Promise<void>((resolve) => {
      timer = this.#clock.setTimer(CLOSE_TIMEOUT_MS, resolve);
    });
    // Also close the channel after the drain, because a dial in progress may complete after the timeout.
    const drained = this.#drain().finally(() => this.#channel?.close());
    await Promise.race([drained, timeout]);
    timer?.cancel();
    this.#queue = [];
    this.#channel?.close();
  }

  async #drain(): Promise<void> {
    while (this.#sending !== undefined || this.#queue.length > 0) {
      await this.#sending;
      this.#send();
    }
  }
}

/** Parses a gRPC target into an address. As in gRPC, the port defaults to 443. */
export function collectorAddress(target: string): {
  address: { host: string; port: number } | { socketPath: string };
  authority: string;
} {
  if (target.startsWith("unix:"))
    return { address: { socketPath: target.replace(/^unix:(?:\/\/)?/, "") }, authority: "localhost" };
  const endpoint = target.replace(/^(?:dns|passthrough):\/\/[^/]*\//, "").replace(/^(?:dns|passthrough):/, "");
  const match = /^(?:\[([^\]]*)\]|([^:]*))(?::(\d+))?$/.exec(endpoint);
  if (match === null) return { address: { host: endpoint, port: 443 }, authority: endpoint };
  const host = match[1] ?? match[2] ?? "";
  return { address: { host: host === "" ? "localhost" : host, port: Number(match[3] ?? 443) }, authority: endpoint };
}
