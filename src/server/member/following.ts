/**
 * The interface through which the rest of a member sees its `Follower`, which keeps a read-only copy of another cluster
 * (--follow).
 */
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { FollowStatus } from "../../proto/follow-methods.ts";

export interface Following {
  /** The error with which writes are rejected. */
  readonly refusal: EtcdError;
  /** Resolves once the member has a copy of the source cluster to serve. */
  readonly copied: Promise<void>;
  /** True if the member is connected to the source cluster, and the copy is at most a few seconds old. */
  readonly isCurrent: boolean;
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
