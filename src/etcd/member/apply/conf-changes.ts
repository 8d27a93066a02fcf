/**
 * Applies committed membership changes to both the member list in the database and Raft's configuration, which must
 * stay consistent with each other.
 */
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import { type ConfChange, ConfChangeType } from "../../../base/proto/generated/raft.ts";
import type { ConfState } from "../../raft/types.ts";
import { saveConfState } from "../../state/apply/consistent-index.ts";
import type { MembershipChange } from "../../state/membership/cluster.ts";
import { confStateOf } from "../../state/membership/conf-state-json.ts";
import { membershipError } from "../../state/membership/membership-error.ts";
import { loadMembers } from "../../state/membership/membership-store.ts";
import type { MemberState } from "../member-state.ts";

export interface ConfChangeEffects {
  /**
   * Applies the change in entry `index` to Raft, and returns the new configuration. Returns undefined if Raft already
   * has a newer configuration from a snapshot.
   */
  applyConfChange(change: ConfChange, index: number): ConfState | undefined;
  /** Called after a member was added, promoted, removed or updated. */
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

  /** The configuration as of the last applied entry. */
  get confState(): ConfState {
    return this.#confState;
  }

  /**
   * Applies a change that the database does not have yet. Returns an error if the change is invalid for the current
   * membership.
   */
  apply(change: ConfChange, index: number): EtcdError | undefined {
    const { cluster, backend } = this.#state;
    const refusal = cluster.refuse(change);
    if (refusal !== undefined) return membershipError(refusal);
    const applied = cluster.apply(change);
    this.#applyToRaft(change, index);
    saveConfState(backend, this.#confState);
    this.#effects.membershipChanged(applied);
    return undefined;
  }

  /**
   * Handles a change that the database already has. Raft normally has it too, unless the database came with a snapshot
   * whose configuration predates the change. etcd 3.6 can send such a snapshot, because it starts with the membership
   * that its WAL shows as committed.
   */
  follow(change: ConfChange, index: number): void {
    const stored = roleIn(this.#storedConfState(), change.nodeId);
    if (change.type === stored && roleIn(this.#confState, change.nodeId) !== stored) this.#applyToRaft(change, index);
  }

  #applyToRaft(change: ConfChange, index: number): void {
    // If Raft already has a newer configuration from a snapshot, derive this index's configuration from the members in
    // the database. A local snapshot must list exactly the members as of its index, because a restart drops all other
    // members.
    this.#confState = this.#effects.applyConfChange(change, index) ?? this.#storedConfState();
  }

  #storedConfState(): ConfState {
    return confStateOf([...loadMembers(this.#state.backend).values()]);
  }
}

/**
 * Returns a member's role in the configuration (voter, learner or absent), as the type of change that leads to that
 * role.
 */
function roleIn({ voters, learners }: ConfState, id: bigint): ConfChangeType {
  if (voters.includes(id)) return ConfChangeType.ConfChangeAddNode;
  return learners.includes(id) ? ConfChangeType.ConfChangeAddLearnerNode : ConfChangeType.ConfChangeRemoveNode;
}
