/** Errors for failed Azure requests. They include the service's own message, with credentials redacted. */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { TokenError } from "./azure-token.ts";
import { type Transient, transientNetwork, transientResponse } from "./back-off.ts";

export const NOT_AZURE = "the response is not from Azure Blob Storage";
const MESSAGE_LENGTH_MAX = 600;
const REDACTED = "[redacted]";
/** Matches a SAS signature, a JSON web token, or any string long enough to be a token. */
const TOKENS = /(?<=\bsig=)[^&\s"'<]+|\beyJ[\w.-]+|[\w+/=%]{100,}/g;

interface SdkError extends Error {
  readonly code?: string;
  readonly statusCode?: number;
  readonly details?: { readonly errorCode?: string };
  readonly response?: { readonly headers?: { get(name: string): string | undefined } };
}

/** A failed Azure request. It has no `cause`, because the SDK's errors contain the signed request. */
export class AzureError extends ToolError {
  /** Azure's error code, such as `ContainerNotFound`. Undefined if the service did not respond. */
  readonly code: string | undefined;
  readonly transient: Transient | undefined;
  /** True if the response came from something other than Azure, such as a proxy. */
  readonly isForeign: boolean;

  /** `action` describes the request, such as "read azblob://container/key". */
  constructor(action: string, error: unknown, context: { readonly host: string; readonly secrets: readonly string[] }) {
    const { name, message, code, statusCode, details } = error as SdkError;
    const serviceCode = statusCode === undefined || code === "PARSE_ERROR" ? undefined : (details?.errorCode ?? code);
    let reason: string;
    if (error instanceof ToolError) reason = message;
    else if (serviceCode !== undefined)
      reason = `${serviceCode} (HTTP ${statusCode}): ${message.replace(/\s*RequestId:.*/s, "")}`;
    else if (statusCode !== undefined) reason = `request to ${context.host} failed: ${NOT_AZURE} (HTTP ${statusCode})`;
    else reason = `request to ${context.host} failed: ${name === "AbortError" ? "timed out" : message || code || name}`;
    super(`cannot ${action}: ${withoutSecrets(reason, context.secrets)}`);
    this.code = serviceCode;
    this.isForeign = serviceCode === undefined && (statusCode !== undefined || message === NOT_AZURE);
    this.transient = transientOf(error as SdkError, serviceCode !== undefined);
  }
}

function transientOf(error: SdkError, isFromStore: boolean): Transient | undefined {
  const { statusCode: status, response } = error;
  if (error instanceof TokenError) return { kind: "credentials" };
  if (status === undefined) return transientNetwork(error);
  return transientResponse({ status, isFromStore, retryAfter: response?.headers?.get("retry-after") });
}

function withoutSecrets(message: string, secrets: readonly string[]): string {
  let text = message;
  for (const secret of secrets.toSorted((a, b) => b.length - a.length))
    text = text.replaceAll(secret, REDACTED).replaceAll(encodeURIComponent(secret), REDACTED);
  return terminalText(text.replace(TOKENS, REDACTED).replace(/\s+/g, " ").trim().slice(0, MESSAGE_LENGTH_MAX));
}
