/** Builds the error for a peer request or stream that failed without a response, using etcd's messages. */
import { CLOSED_AFTER_HANDSHAKE, tlsErrorText } from "../../../wire/socket/tls-error-text.ts";
import { DialError } from "./dialer.ts";

/** `isTlsRefusal` means that a new TLS connection failed, so one side has probably rejected the other's certificate. */
export function dialFailure(cause: unknown, isTlsRefusal: boolean): DialError {
  if (!(cause instanceof Error)) return new DialError(String(cause), { cause });
  const { code } = cause as NodeJS.ErrnoException;
  const isClosed = isTlsRefusal && (code === "ECONNRESET" || code === "EPIPE");
  const text = isClosed
    ? `${CLOSED_AFTER_HANDSHAKE} (${cause.message}); or the peer is still starting`
    : tlsErrorText(cause);
  return new DialError(text, { cause, isTlsRefusal });
}
