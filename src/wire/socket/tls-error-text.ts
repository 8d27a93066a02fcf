/**
 * Translates TLS errors into the messages of Go's crypto/tls (alert.go), which etcd's operators know and search for in
 * logs.
 */

/** Go's texts for TLS alerts, by OpenSSL's alert name. */
const ALERTS: Readonly<Record<string, string>> = {
  BAD_CERTIFICATE: "bad certificate",
  CERTIFICATE_EXPIRED: "expired certificate",
  CERTIFICATE_REQUIRED: "certificate required",
  CERTIFICATE_REVOKED: "revoked certificate",
  CERTIFICATE_UNKNOWN: "unknown certificate",
  HANDSHAKE_FAILURE: "handshake failure",
  PROTOCOL_VERSION: "protocol version not supported",
  UNKNOWN_CA: "unknown certificate authority",
  UNSUPPORTED_CERTIFICATE: "unsupported certificate",
};

/**
 * Node cannot send a TLS alert on demand, so an etcd-ts member that rejects a certificate after the handshake just
 * closes the connection. The other side reports the most likely cause with these texts.
 */
export const CLOSED_AFTER_HANDSHAKE =
  'closed by the peer after the TLS handshake, as after "remote error: tls: bad certificate"';

export const CLOSED_DURING_HANDSHAKE =
  'closed by the peer during the TLS handshake, as after "remote error: tls: bad certificate"';

const UNKNOWN_AUTHORITY = "certificate signed by unknown authority";
const NO_HANDSHAKE = "first record does not look like a TLS handshake";

/** Go's texts for certificate verification errors, by OpenSSL's error code. */
const VERIFY_ERRORS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "certificate has expired or is not yet valid",
  CERT_NOT_YET_VALID: "certificate has expired or is not yet valid",
  INVALID_PURPOSE: "certificate specifies an incompatible key usage",
  PATH_LENGTH_EXCEEDED: "too many intermediates for path length constraint",
  CERT_SIGNATURE_FAILURE: UNKNOWN_AUTHORITY,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_AUTHORITY,
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_AUTHORITY,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_AUTHORITY,
};

/** The text for all other verification errors, which Node reports to a server only as "UNSPECIFIED". */
const UNSPECIFIED_VERIFY_ERROR =
  "key or signature too weak, or something in it that its authority or OpenSSL does not allow";

/** Go's texts for handshakes that this side aborted, by Node's error code. */
const FAILURES: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: NO_HANDSHAKE,
  ERR_SSL_NO_APPLICATION_PROTOCOL: "client requested unsupported application protocols",
  ERR_SSL_NO_SHARED_CIPHER: "no cipher suite supported by both client and server",
  ERR_SSL_NO_SUITABLE_SIGNATURE_ALGORITHM: "peer doesn't support any of the certificate's signature algorithms",
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "client didn't provide a certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: "client offered only unsupported versions",
  ERR_SSL_WRONG_VERSION_NUMBER: NO_HANDSHAKE,
};

/**
 * Returns Go's text for a received TLS alert, a certificate verification error or a failed handshake. For any other
 * error, returns its message.
 */
export function tlsErrorText(error: NodeJS.ErrnoException & { readonly reason?: string }): string {
  // Dialing a host with several addresses fails with an AggregateError that has no message. Go reports the first
  // address's error.
  if (error instanceof AggregateError) return tlsErrorText(error.errors[0]);
  const { code = "", message, reason } = error;
  const alert = /^ERR_SSL_[\w/]+?_ALERT_(\w+)$/.exec(code)?.[1];
  if (alert !== undefined) return `remote error: tls: ${ALERTS[alert] ?? alert.toLowerCase().replaceAll("_", " ")}`;
  const verifyError = VERIFY_ERRORS[code];
  if (verifyError !== undefined) return `tls: failed to verify certificate: x509: ${verifyError} (${code})`;
  if (code === "UNSPECIFIED")
    return `tls: failed to verify certificate: x509: ${message === code ? UNSPECIFIED_VERIFY_ERROR : message}`;
  // Prefer `reason`, because OpenSSL's full message includes a thread ID and a source location.
  const failure = FAILURES[code] ?? (code.startsWith("ERR_SSL_") ? reason : undefined);
  return failure === undefined ? message : `tls: ${failure}`;
}
