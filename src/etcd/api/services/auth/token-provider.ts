/** The interface that simple tokens and JWTs both implement (etcd auth.TokenProvider). */
import { createHash } from "node:crypto";
import type { QueuedCaller } from "../../../../base/cancellation.ts";
import { ProblemError, problem } from "../../../../base/remedy/problem.ts";
import type { AuthInfo } from "../../../state/auth/auth-info.ts";

export interface TokenProvider {
  /**
   * `enable` and `disable` are called when authentication is switched on and off. `invalidateUser` revokes a user's
   * tokens.
   */
  enable(): void;
  disable(): void;
  invalidateUser(username: string): void;
  /** Returns a random token prefix to propose with the next login, or "" if tokens do not come from the Raft log. */
  newPrefix(): string;
  /**
   * Called on every member when a login is applied. Registers and returns the token `prefix.index`, or returns "" if
   * `issue` creates the token.
   */
  assign(username: string, prefix: string, index: number): string;
  /** Returns the token to send to the client after its login is applied: the result of `assign`, or a signed JWT. */
  issue(assigned: string, username: string, revision: number): Promise<string>;
  /**
   * Passes the token's user to `settle`, or undefined if the token is invalid. `revision` is the current auth revision.
   * `settle` may run synchronously, and long waits are abandoned once the caller cancels. `catchUp` resolves when this
   * member has applied every acknowledged login.
   */
  identify(
    token: string,
    revision: number,
    settle: (info: AuthInfo | undefined) => void,
    caller?: QueuedCaller,
    catchUp?: (caller: QueuedCaller | undefined) => Promise<void>,
  ): void;
  /** Keeps the token from expiring through inactivity, until the returned function is called. */
  hold(token: string): () => void;
}

/** Returns a short hash of a token that is safe to log. */
export function tokenFingerprint(token: string): string {
  return createHash("sha256").update(token).digest("hex").slice(0, 12);
}

/** The value of --auth-token is invalid, so the server does not start. */
export class AuthOptionsError extends ProblemError {
  override readonly name = "AuthOptionsError";

  constructor(message: string) {
    const text =
      "Use `--auth-token=simple`, or `--auth-token=jwt,sign-method=RS256,priv-key=KEY_FILE` with a readable PEM key.";
    super(message, { problem: problem("--auth-token is invalid", text) });
  }
}

/** etcd's generic error message for an invalid --auth-token value. */
export const INVALID_AUTH_OPTIONS = "auth: invalid auth options";
