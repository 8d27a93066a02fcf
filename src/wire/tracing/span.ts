/**
 * A trace span. Only sampled calls have a span, so every span is recorded. A span is passed to its tracer when it ends.
 */

export const SpanKind = { Internal: 1, Server: 2 } as const;
export type SpanKind = (typeof SpanKind)[keyof typeof SpanKind];

/** The value of a span attribute. Numbers and bigints are encoded as integers. */
export type AttributeValue = string | boolean | number | bigint;
/** Span attributes, as alternating names and values. */
export type Attributes = readonly (string | AttributeValue)[];

/** The OpenTelemetry instrumentation scope: the part of the program that created a span. */
export interface SpanScope {
  readonly name: string;
  readonly version: string;
}

export interface SpanEvent {
  readonly name: string;
  /** The time of the event, in terms of `Clock.now()`. */
  readonly atMs: number;
}

/** The data that all spans of a trace share: its ID, its flags and its W3C tracestate. */
export interface SpanTrace {
  /** The trace ID, as 32 lowercase hexadecimal digits. */
  readonly traceId: string;
  readonly flags: number;
  readonly state: string;
}

export interface SpanSink {
  now(): number;
  newSpanId(): string;
  ended(span: Span): void;
}

export interface SpanStart {
  readonly name: string;
  readonly kind: SpanKind;
  readonly scope: SpanScope;
  readonly attributes: Attributes;
  /** The parent span's ID. Empty for the root span of a trace. */
  readonly parentSpanId: string;
  /** True if the parent span, if there is one, belongs to another process. */
  readonly isParentRemote: boolean;
}

/** The instrumentation scope of the server's own spans, with etcd's name. */
export const ETCD_SCOPE: SpanScope = { name: "go.etcd.io/etcd", version: "" };

export class Span {
  readonly name: string;
  readonly kind: SpanKind;
  readonly scope: SpanScope;
  readonly trace: SpanTrace;
  readonly spanId: string;
  readonly parentSpanId: string;
  readonly isParentRemote: boolean;
  readonly startMs: number;
  readonly attributes: (string | AttributeValue)[];
  readonly events: SpanEvent[] = [];
  /** The status message, set if the span's status is Error. */
  error: string | undefined;
  /** The end time in terms of `Clock.now()`, or -1 while the span is open. */
  endMs = -1;
  readonly #sink: SpanSink;

  constructor(sink: SpanSink, trace: SpanTrace, start: SpanStart) {
    this.name = start.name;
    this.kind = start.kind;
    this.scope = start.scope;
    this.trace = trace;
    this.spanId = sink.newSpanId();
    this.parentSpanId = start.parentSpanId;
    this.isParentRemote = start.isParentRemote;
    this.startMs = sink.now();
    this.attributes = start.attributes.slice();
    this.#sink = sink;
  }

  /** Starts an internal child span. */
  child(name: string, attributes: Attributes): Span {
    return new Span(this.#sink, this.trace, {
      name,
      kind: SpanKind.Internal,
      scope: ETCD_SCOPE,
      attributes,
      parentSpanId: this.spanId,
      isParentRemote: false,
    });
  }

  /** Records an event at the current time. Ignored once the span has ended. */
  event(name: string): void {
    if (this.endMs < 0) this.events.push({ name, atMs: this.#sink.now() });
  }

  set(name: string, value: AttributeValue): void {
    if (this.endMs < 0) this.attributes.push(name, value);
  }

  /** Ends the span. Later calls do nothing. */
  end(): void {
    if (this.endMs >= 0) return;
    this.endMs = this.#sink.now();
    this.#sink.ended(this);
  }
}
