/**
 * Derives a call's metadata and timeout from its HTTP request headers, by the rules of grpc-gateway
 * (runtime/context.go).
 */
import { TIMEOUT_UNIT_MS } from "../../../wire/grpc/format/timeout.ts";

/** The HTTP headers that become metadata with the prefix `grpcgateway-`. */
const PERMANENT_HEADERS: ReadonlySet<string> = new Set(
  (
    "accept accept-charset accept-language accept-ranges authorization cache-control content-type cookie date expect from host " +
    "if-match if-modified-since if-none-match if-schedule-tag-match if-unmodified-since max-forwards origin pragma referer " +
    "user-agent via warning"
  ).split(" "),
);

/**
 * Returns the value of a metadata key. `authorization` comes from the header of that name, and `grpcgateway-<header>`
 * from one of IANA's permanent headers. Any key can also come from the header `grpc-metadata-<key>`.
 */
export function gatewayMetadata(header: (name: string) => string | undefined, key: string): string | undefined {
  let value: string | undefined;
  if (key === "authorization") value = header("authorization");
  else if (key.startsWith("grpcgateway-")) {
    const name = key.slice("grpcgateway-".length);
    if (PERMANENT_HEADERS.has(name)) value = header(name);
  }
  value ??= header(`grpc-metadata-${key}`);
  return value !== undefined && isPrintable(value) ? value : undefined;
}

/** Metadata is printable ASCII; other values do not reach the method. */
function isPrintable(value: string): boolean {
  return /^[\x20-\x7e]*$/.test(value);
}

/** Parses a `Grpc-Timeout` header into milliseconds. Returns undefined if it is malformed. */
export function gatewayTimeoutMs(text: string): number | undefined {
  const match = /^([+-]?\d+)([HMSmun])$/.exec(text);
  return match === null ? undefined : Number(match[1]) * TIMEOUT_UNIT_MS[match[2]!]!;
}
