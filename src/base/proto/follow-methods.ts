/**
 * The RPCs of a standby, which etcd lacks. The "follower" in their names is the standby, not a Raft follower. Requests
 * and responses are JSON in the `blob` field of a SnapshotResponse.
 */
import { SnapshotResponse } from "./generated/rpc.ts";
import type { MethodInfo } from "./message-codec.ts";

/** The prefix of the error with which a standby rejects a write. The source's URLs come after it. */
export const READ_ONLY_PREFIX = "etcdserver: this member is a read-only standby of ";
/** The prefix of the error in the Status response of a standby that has stopped copying. The reason comes after it. */
export const STOPPED_PREFIX = "etcdserver: this standby has stopped: ";
/** The error that a standby returns to clients, and lists in its Status response, until it serves its first copy. */
export const NO_COPY = "etcdserver: this standby has no copy to serve yet";

export interface FollowStatus {
  /**
   * The standby's state.
   * - `copying`: it has no copy yet, and serves only its status and metrics.
   * - `connecting`: it is disconnected from the source, and retries automatically.
   * - `stopped`: it keeps its copy, and waits for the operator.
   */
  readonly state: "copying" | "following" | "connecting" | "stopped";
  /** Why the member is not following its source. Empty if nothing has failed. */
  readonly problem: string;
  /** The URLs of --follow. */
  readonly source: readonly string[];
  /** The URL of the source that is in use, or an empty string. */
  readonly endpoint: string;
  /** The URLs of --follow that reach no current member of the source cluster. Absent if there are none. */
  readonly staleUrls?: readonly string[];
  /** The source's cluster ID in hexadecimal. */
  readonly sourceClusterId: string;
  readonly revision: number;
  /** The source's revision when it was last observed. */
  readonly sourceRevision: number;
  /** The replication lag: the copy contains everything that the source had this many seconds ago. */
  readonly lagSeconds: number;
  /** The number of revisions copied since the member started. */
  readonly revisionsCopied: number;
  /** The number of snapshots copied since the member started. */
  readonly snapshotsCopied: number;
  /**
   * The progress of a snapshot transfer, present while one is being received and installed. `totalBytes` is the size
   * that the source reported beforehand.
   */
  readonly snapshot?: { readonly receivedBytes: number; readonly totalBytes: number };
  /**
   * The last comparison with the source that found no difference. `hash` is absent if keys and values were compared
   * directly.
   */
  readonly lastEqual?: { readonly revision: number; readonly timeMs: number; readonly hash?: number | undefined };
}

export interface Promotion {
  /**
   * True if the copy was verified to equal the source. The promotion to a writable cluster then leaves its revision
   * unchanged.
   */
  readonly isVerified: boolean;
  /** The last revision copied from the source. */
  readonly copiedRevision: number;
  /** The revision after the promotion. */
  readonly revision: number;
  /** If the copy was not verified: the reason, and what data may be lost. */
  readonly loss: string;
}

/** The response to a refused promotion, which changed nothing. The request's `force` overrides the refusal. */
export interface PromotionRefusal {
  readonly refusal: string;
}

function method(name: string): MethodInfo<SnapshotResponse, SnapshotResponse> {
  const codecs = { request: SnapshotResponse, response: SnapshotResponse };
  return { name, path: `/etcdts.Follow/${name}`, ...codecs, clientStreaming: false, serverStreaming: false };
}

/** Returns a {@link FollowStatus}, or `null` from a member that does not follow. */
export const FOLLOW_STATUS: MethodInfo<SnapshotResponse, SnapshotResponse> = method("Status");
/**
 * Takes `{"force":true}` or `{}`, and returns a {@link Promotion} or a {@link PromotionRefusal}. Needs the root role.
 */
export const FOLLOW_PROMOTE: MethodInfo<SnapshotResponse, SnapshotResponse> = method("Promote");
/** Makes a stopped standby move its copy aside and restart. Returns `{}`. Needs the root role. */
export const FOLLOW_RESET: MethodInfo<SnapshotResponse, SnapshotResponse> = method("Reset");
