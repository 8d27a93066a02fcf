/**
 * The interface through which the rest of a member sees its `Follower`, which keeps a read-only copy of another cluster
 * (--follow).
 */

import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { FollowStatus } from "../../base/proto/follow-methods.ts";
import type { PasswordAuthority } from "./roles.ts";

export interface Following {
  readonly passwords: PasswordAuthority;
  /** The error with which writes are rejected. */
  readonly refusal: EtcdError;
  /** Resolves once the member has a copy of the source cluster to serve. */
  readonly copied: Promise<void>;
  /** True if the member is connected to the source cluster, and the copy is at most a few seconds old. */
  readonly isCurrent: boolean;
  /** Why the copy would be open to callers whom the source refuses. Undefined if it is as protected as the source. */
  readonly exposure: string | undefined;
  /**
   * True if revisions after `revision` may have been copied more than a few seconds after the source cluster wrote
   * them.
   */
  isLateAfter(revision: number): boolean;
  /**
   * Returns the error for a request of type `field` (a `RequestField`, or 0 for a membership change), or undefined if
   * the request is allowed.
   */
  refuse(field: number): EtcdError | undefined;
  status(): FollowStatus;
}
