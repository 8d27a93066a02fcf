/**
 * The protocol by which empty members agree to form a new cluster under --initial-cluster-state=auto
 * (docs/internals/self-repair.md).
 *
 * The member whose name sorts first is the coordinator. It offers a proposal with a random cluster token. The other
 * members store the proposal and report that they have. Once all have, the coordinator withdraws the offer and starts
 * the cluster. The others start when they see that cluster's ID. A member that is wiped later has lost the proposal,
 * and so cannot reuse its member ID.
 */

import type { Position } from "../../../etcd/raft/doubt.ts";
import type { BootstrapProposal } from "../../../recovery/rules/markers.ts";
import type { ClusterSighting } from "./cluster-recognition.ts";

/** The prefix of `EmptyStatus.configuration` for a member that was restored and is waiting for the other members. */
export const RESTORED_PREFIX = "restored ";

/** The status that a member without data serves on its peer URLs. */
export interface EmptyStatus {
  readonly name: string;
  /** A random ID of the process, by which a member recognizes its own status. */
  readonly instance: string;
  /**
   * The member's --initial-cluster-token and --initial-cluster. Empty while the member is not available to form a new
   * cluster.
   */
  readonly configuration: string;
  /** The proposal that this member offers (as the coordinator) or has stored (as any other member). */
  readonly proposal: BootstrapProposal | undefined;
  /** For a damaged copy of a data directory, the last committed entry that its files show. */
  readonly logEnd?: Position | undefined;
}

export type PeerState =
  | ({ readonly kind: "member" } & ClusterSighting)
  | { readonly kind: "empty"; readonly status: EmptyStatus }
  /** `isRefused`: the machine has responded that nothing listens on the port. */
  | { readonly kind: "silent"; readonly reason: string; readonly isRefused?: boolean };

export type BootstrapStep =
  | { readonly kind: "propose" }
  | { readonly kind: "accept" | "start"; readonly proposal: BootstrapProposal }
  | { readonly kind: "wait"; readonly reason: string };

/** Decides this member's next step. `peers` holds the state of every other initial member, by name. */
export function bootstrapStep(own: EmptyStatus, peers: ReadonlyMap<string, PeerState>): BootstrapStep {
  const obstacles = [...peers].flatMap(([name, state]) => obstacleOf(own, name, state) ?? []);
  if (obstacles.length > 0)
    return { kind: "wait", reason: `a new cluster needs every initial member to be empty: ${obstacles.join("; ")}` };
  const statuses = [...peers.values()].flatMap((state) => (state.kind === "empty" ? [state.status] : []));
  const coordinator = statuses.reduce((first, status) => (status.name < first.name ? status : first), own);
  const { proposal } = coordinator;
  if (coordinator !== own) {
    if (proposal !== undefined && proposal.token !== own.proposal?.token) return { kind: "accept", proposal };
    return { kind: "wait", reason: `${coordinator.name} has yet to start the new cluster` };
  }
  if (proposal === undefined) return { kind: "propose" };
  const pending = statuses.filter((status) => status.proposal?.token !== proposal.token).map(({ name }) => name);
  if (pending.length === 0) return { kind: "start", proposal };
  return { kind: "wait", reason: `the new cluster is not yet accepted by ${pending.join(", ")}` };
}

function obstacleOf(own: EmptyStatus, name: string, state: PeerState): string | undefined {
  if (state.kind === "silent") return `${name} does not respond (${state.reason})`;
  if (state.kind === "member") return `${name} has data`;
  const { status } = state;
  if (status.name !== name) return `the peer URL of ${name} leads to ${status.name}`;
  if (status.configuration === "") return `${name} is starting, restoring or joining another cluster`;
  if (status.configuration.startsWith(RESTORED_PREFIX)) return `${name} was restored, and this member was not`;
  if (status.configuration !== own.configuration) return `${name} has another --initial-cluster or token`;
  return undefined;
}
