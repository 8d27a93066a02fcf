/**
 * Collects why the AWS SDK found no credentials. The SDK tries one source after another, and its error usually says
 * only that all have failed. It tells each source's reason to its logger alone.
 */
const REASON = /^@smithy\/property-provider \S+ (.*)/s;
/** The reasons of the first source, the environment. They mark the start of a new search. */
const FIRST_SOURCE = /^(Unable to find environment variable credentials|AWS_PROFILE is set)/;
/** Reasons that mean only that a source is not configured. */
const NOT_CONFIGURED: readonly RegExp[] = [
  FIRST_SOURCE,
  /^(Skipping SSO provider|Web identity configuration not specified|EC2 Instance Metadata Service access disabled)/,
  /^Profile .* (did not contain credential_process|could not be found in shared credentials file)/,
  /^Could not (resolve credentials using profile: \[default\]|load credentials from any providers)/,
];
/** The last sources, by the end of the line that the SDK logs when it selects one. They may not log their failures. */
const REMOTE_SOURCES: readonly (readonly [string, string])[] = [
  ["fromContainerMetadata", "the container's credential endpoint (AWS_CONTAINER_CREDENTIALS_*) issued none"],
  ["fromInstanceMetadata", "the instance metadata service issued none: check the instance's role and hop limit"],
];
const REASONS_MAX = 3;

/** A logger for the SDK's client that looks up credentials. */
export class CredentialLog {
  #reasons: readonly string[] = [];
  #remoteFailure: string | undefined;

  debug(line: unknown): void {
    if (typeof line !== "string") return;
    this.#remoteFailure ??= REMOTE_SOURCES.find(([name]) => line.endsWith(name))?.[1];
    const reason = REASON.exec(line)?.[1];
    if (reason !== undefined) this.#reasons = FIRST_SOURCE.test(reason) ? [] : withReason(this.#reasons, reason);
  }

  info(): void {}

  warn(line: unknown): void {
    console.warn(line);
  }

  error(): void {}

  /** Explains the SDK's error by the failures of the configured sources. Empty if no source is configured. */
  explain({ message }: Error): string {
    return [this.#remoteFailure ?? [], withReason(this.#reasons, message)].flat().join("; ");
  }
}

function withReason(reasons: readonly string[], text: string): readonly string[] {
  if (NOT_CONFIGURED.some((pattern) => pattern.test(text))) return reasons;
  // The command line of a credential_process may contain a password.
  const reason = text.trim().replace(/^Command failed: .*/, "the profile's credential_process failed");
  return [...new Set([...reasons, reason.replace(/\.?\n/, ": ")])].slice(-REASONS_MAX);
}
