/** The error of a request or stream to a peer that ended without a response, in etcd's words. */
import { CLOSED_AFTER_HANDSHAKE, tlsErrorText } from "../transport/socket/tls-error-text.ts";
import { DialError } from "./dialer.ts";

/** `isTlsRefusal`: the connection was new and used TLS, so one side has probably refused the other's certificate. */
export function dialFailure(cause: unknown, isTlsRefusal: boolean): DialError {
  if (!(cause instanceof Error)) return new DialError(String(cause), { cause });
  const { code } = cause as NodeJS.ErrnoException;
  const isClosed = isTlsRefusal && (code === "ECONNRESET" || code === "EPIPE");
  const text = isClosed
    ? `${CLOSED_AFTER_HANDSHAKE} (${cause.message}); or the peer is still starting`
    : tlsErrorText(cause);
  return new DialError(text, { cause, isTlsRefusal });
}
