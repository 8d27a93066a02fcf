/** The RPCs of a member with --follow, which etcd lacks. Requests and responses are JSON in `blob`. */
import { SnapshotResponse } from "./generated/rpc.ts";
import type { MethodInfo } from "./message-codec.ts";

/** Starts a follower's response to a write. The URLs of its source come after it. */
export const READ_ONLY_PREFIX = "etcdserver: this member is a read-only follower of ";
/** Starts the error in the Status response of a follower that has stopped. The reason comes after it. */
export const STOPPED_PREFIX = "etcdserver: this follower has stopped: ";
/** What a standby responds to clients, and has in its Status response, until it serves its first copy. */
export const NO_COPY = "etcdserver: this standby has no copy to serve yet";

export interface FollowStatus {
  /**
   * - `copying`: it has no copy yet, and serves only its status and metrics.
   * - `connecting`: it is not connected, and will continue by itself.
   * - `stopped`: it keeps its copy, and waits for the operator.
   */
  readonly state: "copying" | "following" | "connecting" | "stopped";
  /** Why it does not follow; empty if nothing has failed. */
  readonly problem: string;
  /** The URLs of --follow, and the one in use, or else an empty string. */
  readonly source: readonly string[];
  readonly endpoint: string;
  /** The URLs of --follow that lead to no current member of the source. Absent if there are none. */
  readonly staleUrls?: readonly string[];
  /** Hexadecimal. */
  readonly sourceClusterId: string;
  readonly revision: number;
  /** As last seen. */
  readonly sourceRevision: number;
  /** The copy has all that the source had so long ago. */
  readonly lagSeconds: number;
  /** Both since the member started. */
  readonly revisionsCopied: number;
  readonly snapshotsCopied: number;
  /** While a snapshot is received and installed. The total is the size that the source has reported before. */
  readonly snapshot?: { readonly receivedBytes: number; readonly totalBytes: number };
  /** The last comparison that found no difference. It has no hash if keys and values were compared instead. */
  readonly lastEqual?: { readonly revision: number; readonly timeMs: number; readonly hash?: number | undefined };
}

export interface Promotion {
  /** The copy equals the source, and keeps its revision. */
  readonly isVerified: boolean;
  /** The last revision that was copied, and the revision now. */
  readonly copiedRevision: number;
  readonly revision: number;
  /** Unless verified: why not, and what may be lost. */
  readonly loss: string;
}

/** A promotion that changed nothing. `force` would overrule it. */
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
/** Makes a stopped follower set its copy aside and restart. Returns `{}`. Needs the root role. */
export const FOLLOW_RESET: MethodInfo<SnapshotResponse, SnapshotResponse> = method("Reset");
