/**
 * The headers of one request, validated against RFC 9113 section 8 and parsed for gRPC. Calls with the same header
 * block share one instance.
 */
import { isGrpcContentType, replyContentType } from "../grpc/format/content-type.ts";
import { binaryHeaderError } from "../grpc/format/status.ts";
import { parseTimeout } from "../grpc/format/timeout.ts";
import type { GrpcMethod, GrpcRouter } from "../grpc/server-call.ts";
import { FIELD_OVERHEAD_BYTES } from "../http2/format/hpack-decoder.ts";
import type { MethodStats, TransportMetrics } from "./transport-metrics.ts";

/**
 * Header lists up to this size do not count against the connection's limit on buffered request bytes, because a
 * connection may have very many open calls.
 */
const COUNTED_BYTES_MIN = 65536;

export class RequestHead {
  /** Alternating names and values, including pseudo-headers, in the order received. */
  readonly fields: readonly string[];
  /** Size of the header list if it is large (over 64 KiB), else 0. It counts as buffered while the call is open. */
  readonly countedBytes: number;
  /** Size of the header list if it is not large, else 0. */
  readonly ordinaryBytes: number;
  /** Size of the header values that an error response or a redirect may quote. */
  readonly quotedBytes: number;
  /** True if the headers violate HTTP/2's rules, so the stream must be reset with PROTOCOL_ERROR. */
  readonly malformed: boolean;
  readonly method: string;
  readonly path: string;
  readonly authority: string;
  readonly contentType: string | undefined;
  readonly isGrpc: boolean;
  /** The value of grpc-timeout, or -1 if it is absent or invalid. */
  readonly timeoutMs: number;
  /** The parse error of grpc-timeout, if any. */
  readonly timeoutError: string | undefined;
  /** The decoding error of a "-bin" header, if any. */
  readonly binaryError: string | undefined;
  /** Content type of the reply to a gRPC call. */
  readonly replyType: string;
  readonly encoding: string;
  /** The `Origin` header, which browsers set on cross-origin requests. */
  readonly origin: string | undefined;
  /** The value of content-length, or -1 if it is absent. */
  readonly contentLength: number;
  /** The handler, if this is a gRPC call of a registered method. */
  readonly route: GrpcMethod | undefined;
  readonly stats: MethodStats | undefined;

  constructor(fields: readonly string[], router: GrpcRouter, metrics: TransportMetrics) {
    this.fields = fields;
    let malformed = false;
    let method = "";
    let scheme = "";
    let path = "";
    let authority: string | undefined;
    let host: string | undefined;
    let contentType: string | undefined;
    let timeout: string | undefined;
    let encoding = "";
    let origin: string | undefined;
    let binaryError: string | undefined;
    let contentLength = -1;
    let regular = false;
    let listBytes = 0;
    let badBinaryBytes = 0;
    for (let i = 0; i < fields.length; i += 2) {
      const name = fields[i]!;
      const value = fields[i + 1]!;
      listBytes += name.length + value.length + FIELD_OVERHEAD_BYTES;
      if (name.charCodeAt(0) === 0x3a) {
        if (regular || !isFieldValue(value)) malformed = true;
        switch (name) {
          case ":method":
            if (method !== "" || value === "") malformed = true;
            method = value;
            break;
          case ":scheme":
            if (scheme !== "" || value === "") malformed = true;
            scheme = value;
            break;
          case ":path":
            if (path !== "" || value === "") malformed = true;
            path = value;
            break;
          case ":authority":
            if (authority !== undefined) malformed = true;
            authority = value;
            break;
          default:
            malformed = true;
        }
        continue;
      }
      regular = true;
      if (!isRegularField(name, value)) malformed = true;
      switch (name) {
        case "content-type":
          contentType = value;
          break;
        case "grpc-timeout":
          timeout = value;
          break;
        case "grpc-encoding":
          encoding = value;
          break;
        case "host":
          host = value;
          break;
        case "origin":
          origin = value;
          break;
        case "content-length": {
          const length = /^[0-9]{1,15}$/.test(value) ? Number(value) : -2;
          if (length < 0 || (contentLength >= 0 && contentLength !== length)) malformed = true;
          contentLength = length;
          break;
        }
        default:
          if (binaryError !== undefined || !name.endsWith("-bin")) break;
          binaryError = binaryHeaderError(name, value);
          if (binaryError !== undefined) badBinaryBytes = name.length + value.length;
      }
    }
    if (method === "") malformed = true;
    if (method !== "CONNECT" && (scheme === "" || path === "")) malformed = true;
    const parsed = timeout === undefined ? undefined : parseTimeout(timeout);
    this.countedBytes = listBytes > COUNTED_BYTES_MIN ? listBytes : 0;
    this.ordinaryBytes = listBytes - this.countedBytes;
    const targetBytes = method.length + path.length + (authority?.length ?? 0) + (host?.length ?? 0);
    this.quotedBytes =
      targetBytes + (contentType?.length ?? 0) + encoding.length + (timeout?.length ?? 0) + badBinaryBytes;
    this.malformed = malformed;
    this.method = method;
    this.path = path;
    this.authority = authority ?? host ?? "";
    this.contentType = contentType;
    this.isGrpc = isGrpcContentType(contentType);
    this.timeoutMs = parsed?.ok ? parsed.timeoutMs : -1;
    this.timeoutError = parsed === undefined || parsed.ok ? undefined : parsed.reason;
    this.binaryError = binaryError;
    this.replyType = this.isGrpc ? replyContentType(contentType!) : "";
    this.encoding = encoding;
    this.origin = origin;
    this.contentLength = contentLength;
    this.route = this.isGrpc && !malformed ? router.get(path) : undefined;
    this.stats = this.route === undefined ? undefined : metrics.method(path);
  }

  /** First value of a header; undefined when it was not sent. */
  first(name: string): string | undefined {
    const fields = this.fields;
    for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) return fields[i + 1];
    return undefined;
  }

  /** All values of a header, joined with ", ". `host` and `:authority` each fall back to the other. */
  joined(name: string): string | undefined {
    let out: string | undefined;
    const fields = this.fields;
    for (let i = 0; i < fields.length; i += 2) {
      if (fields[i] === name) out = out === undefined ? fields[i + 1]! : `${out}, ${fields[i + 1]}`;
    }
    if (out === undefined && (name === "host" || name === ":authority") && this.authority !== "") return this.authority;
    return out;
  }
}

/** Field names are lowercase tokens (RFC 9113 section 8.2.1). */
const NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;

function isRegularField(name: string, value: string): boolean {
  if (!NAME.test(name) || !isFieldValue(value)) return false;
  switch (name) {
    // Connection-specific fields are forbidden (RFC 9113 section 8.2.2).
    case "connection":
    case "proxy-connection":
    case "keep-alive":
    case "transfer-encoding":
    case "upgrade":
      return false;
    case "te":
      return value === "trailers";
    default:
      return true;
  }
}

function isFieldValue(value: string): boolean {
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i);
    if (code === 0 || code === 10 || code === 13) return false;
  }
  return true;
}

/** True if the fields are valid trailers: the rules for request headers apply, and pseudo-headers are forbidden. */
export function areValidTrailers(fields: readonly string[]): boolean {
  for (let i = 0; i < fields.length; i += 2) if (!isRegularField(fields[i]!, fields[i + 1]!)) return false;
  return true;
}
