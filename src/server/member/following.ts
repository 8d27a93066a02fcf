/** What the other parts of a member see of its `Follower`. */
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { FollowStatus } from "../../proto/follow-methods.ts";

export interface Following {
  /** The response to writes. */
  readonly refusal: EtcdError;
  /** Resolves once there is a copy to serve. */
  readonly copied: Promise<void>;
  /** It is connected, and the copy is at most a few seconds old. */
  readonly isCurrent: boolean;
  /** Whether the revisions after this one may be more than a few seconds older than their entries here. */
  isLateAfter(revision: number): boolean;
  /** For a request of this `RequestField`, or 0 for a change of the membership. */
  refuse(field: number): EtcdError | undefined;
  status(): FollowStatus;
}
