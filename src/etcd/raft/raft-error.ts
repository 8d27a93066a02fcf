/**
 * The expected errors of raft and its storage. Raft returns them as values and never throws them. Compare them by
 * `kind` or by identity. The texts are those of etcd-io/raft v3.7.0, because they reach logs and clients.
 */

export type RaftErrorKind =
  | "ProposalDropped"
  | "StepLocalMessage"
  | "StepPeerNotFound"
  | "Compacted"
  | "SnapshotOutOfDate"
  | "Unavailable"
  | "SnapshotTemporarilyUnavailable"
  | "NoPeers"
  | "NonemptyStorage";

/** An expected error of a raft or storage call. `kind` identifies the cause. */
export class RaftError extends Error {
  override readonly name = "RaftError";
  readonly kind: RaftErrorKind;

  constructor(kind: RaftErrorKind, message: string) {
    super(message);
    this.kind = kind;
  }
}

/** The proposal was dropped (no leader, transfer in progress, size limit). The proposer may retry. */
export const PROPOSAL_DROPPED: RaftError = new RaftError("ProposalDropped", "raft proposal dropped");
/** `step()` received a node-local message type, such as MsgHup, from the network. */
export const STEP_LOCAL_MESSAGE: RaftError = new RaftError("StepLocalMessage", "raft: cannot step raft local message");
/** `step()` received a response from a node that is not in the configuration. */
export const STEP_PEER_NOT_FOUND: RaftError = new RaftError("StepPeerNotFound", "raft: cannot step as peer not found");
/** The requested index is before the first entry that is still stored. */
export const COMPACTED: RaftError = new RaftError("Compacted", "requested index is unavailable due to compaction");
export const SNAPSHOT_OUT_OF_DATE: RaftError = new RaftError(
  "SnapshotOutOfDate",
  "requested index is older than the existing snapshot",
);
/** The requested index is after the last entry. */
export const UNAVAILABLE: RaftError = new RaftError("Unavailable", "requested entry at index is unavailable");
/** The storage is still preparing a snapshot. Raft retries later. */
export const SNAPSHOT_TEMPORARILY_UNAVAILABLE: RaftError = new RaftError(
  "SnapshotTemporarilyUnavailable",
  "snapshot is temporarily unavailable",
);
export const NO_PEERS: RaftError = new RaftError("NoPeers", "must provide at least one peer to Bootstrap");
export const NONEMPTY_STORAGE: RaftError = new RaftError("NonemptyStorage", "can't bootstrap a nonempty Storage");
