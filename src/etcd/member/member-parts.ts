/**
 * The dependencies from which a `Member` is constructed: its environment, its bootstrapped Raft log, and the peer
 * network.
 */

import type { Tracer } from "../../wire/tracing/tracer.ts";
import { BootstrapError } from "../disk/bootstrap-error.ts";
import type { TokenKeeper } from "../state/auth/auth-store.ts";
import type { BootstrappedRaft, InitialCluster } from "./bootstrap/bootstrap.ts";
import type { MemberConfig } from "./config/member-config.ts";
import type { MemberEnvironment } from "./member-environment.ts";
import type { MemberHost } from "./member-host.ts";
import { NO_PEER_REQUESTS, NO_PEERS, type PeerRequests, type PeerTransport } from "./peer-transport.ts";
import type { DataDirWatch } from "./upkeep/data-dir-watch.ts";

/** How a member reaches the other members. */
export interface MemberNetwork {
  readonly requests: PeerRequests;
  /**
   * Called before a member without data starts. Rejects if its settings are inconsistent. Resolves to the initial
   * cluster, which may come from a discovery service.
   */
  verifyFirstStart(config: MemberConfig): Promise<MemberConfig["initialCluster"]>;
  /** Fetches the member list and the cluster ID from the members of a running cluster. Rejects with BootstrapError. */
  joinExisting(config: MemberConfig): Promise<InitialCluster>;
  /**
   * Creates the peer transport. Called once, at the end of the member's construction. Incoming messages go to
   * `MemberRaft.step()`.
   */
  connect(member: MemberHost): PeerTransport;
}

/** The network of a member that has no peers. */
export const NO_NETWORK: MemberNetwork = {
  requests: NO_PEER_REQUESTS,
  verifyFirstStart: async ({ initialCluster }) => initialCluster,
  joinExisting: () => Promise.reject(new BootstrapError("cannot join an existing cluster without peers")),
  connect: () => NO_PEERS,
};

export interface MemberParts extends MemberEnvironment {
  /** The tracer, or undefined if distributed tracing is off. */
  readonly tracer: Tracer | undefined;
  readonly raft: BootstrappedRaft;
  readonly dataDirWatch: DataDirWatch;
  readonly tokens: TokenKeeper;
  readonly network: MemberNetwork;
  /**
   * True if the member's owner starts it again after it stops with `SnapshotRestart`, which it does to install a
   * snapshot with less memory.
   */
  readonly mayRestart: boolean;
  /**
   * Called when the member cannot continue: a disk has failed, or the cluster has removed it
   * ({@link MemberRemovedError}).
   */
  onEnd(reason: Error): void;
}
