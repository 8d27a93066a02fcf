/**
 * gRPC status on the wire: percent-encoding of grpc-message, and the mapping of HTTP/2 errors and HTTP statuses to gRPC
 * codes.
 */
import { latin1, utf8 } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { percentDecoded, percentEncoder } from "../../../base/text/percent-encoding.ts";
import { trimEnd } from "../../../base/text/trim-end.ts";
import { Http2ErrorCode } from "../../http2/format/frame.ts";

const PLAIN = /^[ -$&-~]*$/;
const percentEncoded = percentEncoder(PLAIN);

/** Encodes a grpc-message value as UTF-8. "%" and every byte that is not printable ASCII are percent-encoded. */
export function encodeStatusMessage(message: string): string {
  return PLAIN.test(message) ? message : percentEncoded(message);
}

/** Inverse of {@link encodeStatusMessage}; malformed escapes stay as they are. */
export function decodeStatusMessage(value: string): string {
  return percentDecoded(value);
}

/** Converts text to a header value: a string with one code unit per UTF-8 byte. */
export function headerText(value: string): string {
  return /^[ -~]*$/.test(value) ? value : latin1(utf8(value));
}

/** Validates a "-bin" header. Returns grpc-go's error message, or undefined if the value is base64, padded or not. */
export function binaryHeaderError(name: string, value: string): string | undefined {
  const text = trimEnd(value, "=");
  if (text.length % 4 !== 1 && /^[A-Za-z0-9+/]*$/.test(text)) return undefined;
  const wrong = value.search(/[^A-Za-z0-9+/]/);
  const at = wrong < 0 ? value.length - (value.length % 4) : wrong;
  return `malformed binary metadata ${goQuote(value)} in header ${goQuote(name)}: illegal base64 data at input byte ${at}`;
}

/** The gRPC code that a client reports for an HTTP status without grpc-status (doc/http-grpc-status-mapping.md). */
export function codeOfHttpStatus(status: number): GrpcCode {
  switch (status) {
    case 400:
      return GrpcCode.Internal;
    case 401:
      return GrpcCode.Unauthenticated;
    case 403:
      return GrpcCode.PermissionDenied;
    case 404:
      return GrpcCode.Unimplemented;
    case 429:
    case 502:
    case 503:
    case 504:
      return GrpcCode.Unavailable;
    default:
      return GrpcCode.Unknown;
  }
}

/** The gRPC code that a client reports for RST_STREAM with this error (doc/PROTOCOL-HTTP2.md, "Errors"). */
export function codeOfReset(error: number): GrpcCode {
  switch (error) {
    case Http2ErrorCode.RefusedStream:
      return GrpcCode.Unavailable;
    case Http2ErrorCode.Cancel:
      return GrpcCode.Canceled;
    case Http2ErrorCode.EnhanceYourCalm:
    case Http2ErrorCode.FlowControlError:
      return GrpcCode.ResourceExhausted;
    case Http2ErrorCode.InadequateSecurity:
      return GrpcCode.PermissionDenied;
    default:
      return GrpcCode.Internal;
  }
}
