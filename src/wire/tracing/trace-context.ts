/**
 * Parses the W3C Trace Context headers `traceparent` and `tracestate`, with which a client links a call to its trace
 * (https://www.w3.org/TR/trace-context/). The rules are the Go SDK's (go.opentelemetry.io/otel/propagation): a
 * traceparent of version 0 is parsed strictly, and an invalid tracestate is ignored.
 *
 *   traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
 *                |  trace ID, 16 bytes               parent span, 8   flags
 *                version
 */
import { trimEnd } from "../../base/text/trim-end.ts";

export const TraceFlag = { Sampled: 1, Random: 2 } as const;

/** The client's span that is the parent of a call's span. */
export interface RemoteParent {
  /** The trace ID has 32 lowercase hexadecimal digits, and the span ID has 16. */
  readonly traceId: string;
  readonly spanId: string;
  /** The bits of {@link TraceFlag}. Other bits are dropped. */
  readonly flags: number;
  /** The normalized `tracestate` header. Empty if it is absent or invalid. */
  readonly state: string;
}

const TRACEPARENT = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/s;
const ZEROS = /^0+$/;
const LIST_MEMBERS_MAX = 32;
const STATE_KEY = /^(?:[a-z][a-z0-9_\-*/]{0,255}|[a-z0-9][a-z0-9_\-*/]{0,240}@[a-z][a-z0-9_\-*/]{0,13})$/;
/** A tracestate value: printable ASCII except comma and equals sign, with no trailing space. */
const STATE_VALUE = /^[\x20-\x2b\x2d-\x3c\x3e-\x7e]{0,255}[\x21-\x2b\x2d-\x3c\x3e-\x7e]$/;

/** Parses a `traceparent` header. Returns undefined if it is invalid; the call then starts a new trace. */
export function parseTraceparent(header: string, tracestate: string | undefined): RemoteParent | undefined {
  const match = TRACEPARENT.exec(header);
  if (match === null) return undefined;
  const [, version, traceId, spanId, flagsText, rest] = match as unknown as [
    string,
    string,
    string,
    string,
    string,
    string?,
  ];
  const flags = Number.parseInt(flagsText, 16);
  if (version === "ff" || ZEROS.test(traceId) || ZEROS.test(spanId)) return undefined;
  // A version 0 traceparent has no further fields (Go allows one empty field) and no other flags. Later versions may
  // have both.
  if (version === "00" && ((rest ?? "-") !== "-" || flags > (TraceFlag.Sampled | TraceFlag.Random))) return undefined;
  return {
    traceId,
    spanId,
    flags: flags & (TraceFlag.Sampled | TraceFlag.Random),
    state: tracestate === undefined ? "" : normalTraceState(tracestate),
  };
}

/**
 * Removes empty entries and padding from a tracestate list. Returns "" if an entry is malformed or duplicated, or if
 * there are more than 32.
 */
export function normalTraceState(header: string): string {
  const seen = new Set<string>();
  const members: string[] = [];
  for (const member of header.split(",")) {
    if (member === "") continue;
    const equals = member.indexOf("=");
    if (equals < 0) return "";
    const key = member.slice(0, equals).replace(/^[ \t]+/, "");
    const value = trimEnd(member.slice(equals + 1), " \t");
    if (!STATE_KEY.test(key) || !STATE_VALUE.test(value) || seen.has(key)) return "";
    seen.add(key);
    members.push(`${key}=${value}`);
    if (members.length > LIST_MEMBERS_MAX) return "";
  }
  return members.join(",");
}
