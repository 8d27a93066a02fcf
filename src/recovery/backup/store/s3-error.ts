/** Errors for failed S3 requests. They include the store's own message, with credentials redacted. */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { type Transient, transientNetwork, transientResponse } from "./back-off.ts";
import type { CredentialLog } from "./s3-credential-log.ts";

const MESSAGE_LENGTH_MAX = 600;
const REDACTED = "[redacted]";
const NO_SOURCE =
  "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add instance-metadata=true to the URL for an instance role";

/** Error codes that are transient even if the HTTP status is 400 or 409. */
const BUSY_CODES = /^(SlowDown|RequestTimeout|OperationAborted|RequestLimitExceeded|(KMS\.)?Throttling(Exception)?)$/;
/**
 * Permanent errors that CompleteMultipartUpload can report after status 200. The SDK changes their status to 503, which
 * would look transient.
 */
const COMPLETION_CODES = ["InvalidPart", "InvalidPartOrder", "EntityTooSmall", "NoSuchUpload", "AccessDenied"];
/** The error names that the SDK uses for a response without an S3 error code. */
const NO_CODE = /^(Error|Unknown|UnknownError|\d+)$/;

export type SdkError = NodeJS.ErrnoException & {
  readonly $metadata?: {
    readonly httpStatusCode?: number;
    readonly clockSkewCorrected?: boolean;
    readonly credentialsInvalidated?: boolean;
  };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
};

/** A failed S3 request. It has no `cause`, because the SDK's errors contain the signed request. */
export class S3Error extends ToolError {
  /** The S3 error code, such as `AccessDenied`. */
  readonly code: string;
  /** The HTTP status. Undefined if there was no response. */
  readonly httpStatus: number | undefined;
  readonly transient: Transient | undefined;

  constructor(message: string, error: SdkError) {
    super(message);
    this.code = error.name;
    this.httpStatus = error.$metadata?.httpStatusCode;
    this.transient = transientOf(error);
  }
}

function transientOf(error: SdkError): Transient | undefined {
  const { name, $metadata: { httpStatusCode: status, clockSkewCorrected, credentialsInvalidated } = {} } = error;
  if (name === "CredentialsProviderError") return { kind: "credentials" };
  // A retry can succeed, because the SDK has corrected its clock offset or will fetch new credentials.
  if (clockSkewCorrected || credentialsInvalidated) return { kind: "unreachable" };
  const network = transientNetwork(error);
  if (network !== undefined || status === undefined || COMPLETION_CODES.includes(name)) return network;
  const retryAfter = error.$response?.headers?.["retry-after"];
  return transientResponse({
    status: BUSY_CODES.test(name) ? 503 : status,
    isFromStore: !NO_CODE.test(name),
    retryAfter,
  });
}

export function describeFailure(error: SdkError, secrets: readonly string[], log: CredentialLog): string {
  const status = error.$metadata?.httpStatusCode;
  if (status !== undefined) return `${terminalText(error.name)} (HTTP ${status})${storeMessage(error, secrets)}`;
  if (error.name === "CredentialsProviderError")
    return `no usable credentials: ${withoutSecrets(log.explain(error), secrets) || NO_SOURCE}`;
  return error.name === "AbortError" ? "timed out" : error.message || (error.code ?? error.name);
}

/**
 * Returns the store's error message with secrets redacted. Some stores echo the access key, the signature or the
 * session token.
 */
function storeMessage({ name, message }: SdkError, secrets: readonly string[]): string {
  // The SDK uses these placeholders if the response body has no message.
  if (["", name, "Unknown", "UnknownError"].includes(message)) return "";
  if (message.includes("Deserialization error")) return ": the response is not from an S3 API";
  return `: ${withoutSecrets(message, secrets)}`;
}

function withoutSecrets(message: string, secrets: readonly string[]): string {
  let text = message;
  for (const secret of secrets.toSorted((a, b) => b.length - a.length))
    text = text.replaceAll(secret, REDACTED).replaceAll(encodeURIComponent(secret), REDACTED);
  text = text.replace(/(?<=Signature=)\w+|[\w+/=%]{100,}/g, REDACTED).replace(/\s+/g, " ");
  return terminalText(text.trim().slice(0, MESSAGE_LENGTH_MAX));
}
