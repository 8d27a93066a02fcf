/** Failures of S3 requests, with the store's own message and without credentials. */

import { ToolError } from "../../base/errors/tool-error.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { type Transient, transientNetwork, transientResponse } from "./back-off.ts";

const MESSAGE_LENGTH_MAX = 600;
const REDACTED = "[redacted]";

/** Transient also with status 400 or 409. */
const BUSY_CODES = /^(SlowDown|RequestTimeout|OperationAborted|RequestLimitExceeded|(KMS\.)?Throttling(Exception)?)$/;
/** The completion of an upload can report these after status 200, which the SDK turns into 503. */
const COMPLETION_CODES = ["InvalidPart", "InvalidPartOrder", "EntityTooSmall", "NoSuchUpload", "AccessDenied"];
/** The SDK's names for a response without an error code. */
const NO_CODE = /^(Error|Unknown|UnknownError|\d+)$/;

export type SdkError = NodeJS.ErrnoException & {
  readonly $metadata?: {
    readonly httpStatusCode?: number;
    readonly clockSkewCorrected?: boolean;
    readonly credentialsInvalidated?: boolean;
  };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
};

/** Has no cause: the SDK's errors carry the signed request. */
export class S3Error extends ToolError {
  /** Such as `AccessDenied`. */
  readonly code: string;
  /** Undefined if there was no response. */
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
  // The SDK has corrected its clock, or will fetch new credentials.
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

export function describeFailure(error: SdkError, secrets: readonly string[]): string {
  const status = error.$metadata?.httpStatusCode;
  if (status !== undefined) return `${terminalText(error.name)} (HTTP ${status})${storeMessage(error, secrets)}`;
  if (error.name === "CredentialsProviderError")
    return "no usable credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add instance-metadata=true to the URL for an instance role";
  return error.name === "AbortError" ? "timed out" : error.message || (error.code ?? error.name);
}

/** Some stores repeat the access key, the signature or the session token. */
function storeMessage({ name, message }: SdkError, secrets: readonly string[]): string {
  // The SDK's placeholders for a body without a message.
  if (["", name, "Unknown", "UnknownError"].includes(message)) return "";
  if (message.includes("Deserialization error")) return ": the response is not from an S3 API";
  let text = message;
  for (const secret of secrets.toSorted((a, b) => b.length - a.length))
    text = text.replaceAll(secret, REDACTED).replaceAll(encodeURIComponent(secret), REDACTED);
  text = text.replace(/(?<=Signature=)\w+|[\w+/=%]{100,}/g, REDACTED).replace(/\s+/g, " ");
  return `: ${terminalText(text.trim().slice(0, MESSAGE_LENGTH_MAX))}`;
}
