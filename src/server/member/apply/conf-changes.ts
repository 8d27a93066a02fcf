/**
 * Committed changes of the membership: they go to the members in the database and to raft's configuration, which must
 * not part.
 */
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import { saveConfState } from "../../../core/apply/consistent-index.ts";
import type { MembershipChange } from "../../../core/membership/cluster.ts";
import { confStateOf } from "../../../core/membership/conf-state-json.ts";
import { membershipError } from "../../../core/membership/membership-error.ts";
import { loadMembers } from "../../../core/membership/membership-store.ts";
import type { ConfState } from "../../../core/raft/types.ts";
import { type ConfChange, ConfChangeType } from "../../../proto/generated/raft.ts";
import type { MemberState } from "../member-state.ts";

export interface ConfChangeEffects {
  /** Tells raft; `index` is that of the entry. Undefined: raft knows more than this entry says. */
  applyConfChange(change: ConfChange, index: number): ConfState | undefined;
  /** The membership changed: peers come, go or move. */
  membershipChanged(change: MembershipChange): void;
}

export class ConfChanges {
  readonly #state: MemberState;
  readonly #effects: ConfChangeEffects;
  #confState: ConfState;

  constructor(state: MemberState, confState: ConfState, effects: ConfChangeEffects) {
    this.#state = state;
    this.#effects = effects;
    this.#confState = confState;
  }

  /** As of the last applied entry. */
  get confState(): ConfState {
    return this.#confState;
  }

  /** A change that the database has not seen. Returns its refusal, if the members do not allow it. */
  apply(change: ConfChange, index: number): EtcdError | undefined {
    const { cluster, backend } = this.#state;
    const refusal = cluster.refuse(change);
    if (refusal !== undefined) return membershipError(refusal);
    const applied = cluster.apply(change);
    this.#tellRaft(change, index);
    saveConfState(backend, this.#confState);
    this.#effects.membershipChanged(applied);
    return undefined;
  }

  /**
   * A change that the database has. Raft has it too, unless the snapshot that came with the database named the members
   * before it: etcd 3.6 starts with those that its log says are committed.
   */
  follow(change: ConfChange, index: number): void {
    const stored = standingIn(this.#storedConfState(), change.nodeId);
    if (change.type === stored && standingIn(this.#confState, change.nodeId) !== stored) this.#tellRaft(change, index);
  }

  #tellRaft(change: ConfChange, index: number): void {
    // Raft may be ahead. A snapshot of our own still has to name the members at its index: a start drops all others.
    this.#confState = this.#effects.applyConfChange(change, index) ?? this.#storedConfState();
  }

  #storedConfState(): ConfState {
    return confStateOf([...loadMembers(this.#state.backend).values()]);
  }
}

/** The change that makes a member what it is in this configuration. */
function standingIn({ voters, learners }: ConfState, id: bigint): ConfChangeType {
  if (voters.includes(id)) return ConfChangeType.ConfChangeAddNode;
  return learners.includes(id) ? ConfChangeType.ConfChangeAddLearnerNode : ConfChangeType.ConfChangeRemoveNode;
}
