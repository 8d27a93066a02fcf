/** The identity of a request's caller. */

/**
 * The user named by the caller's token or certificate, and the auth revision at which those credentials were verified.
 */
export interface AuthInfo {
  /** Empty if the caller has no credentials. */
  readonly username: string;
  /** The auth revision, or 0 if the caller has no credentials. */
  readonly revision: number;
}

export const NO_AUTH_INFO: AuthInfo = { username: "", revision: 0 };

/** The name of both the user and the role that may do everything. */
export const ROOT = "root";
