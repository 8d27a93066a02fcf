/** What a member (`member.ts`) is made from: where it runs, what its files held, and the others. */
import type { TokenKeeper } from "../../core/auth/auth-store.ts";
import type { Tracer } from "../../net/tracing/tracer.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import type { MemberConfig } from "../config/member-config.ts";
import type { BootstrappedRaft, InitialCluster } from "./bootstrap/bootstrap.ts";
import type { MemberEnvironment } from "./member-environment.ts";
import type { MemberHost } from "./member-host.ts";
import { NO_PEER_REQUESTS, NO_PEERS, type PeerRequests, type PeerTransport } from "./peer-transport.ts";
import type { DataDirWatch } from "./upkeep/data-dir-watch.ts";

/** How a member reaches the others. */
export interface MemberNetwork {
  readonly requests: PeerRequests;
  /**
   * Before a member without data begins: rejects when its settings do not fit. Gives the initial cluster, which a
   * discovery service may know better.
   */
  verifyFirstStart(config: MemberConfig): Promise<MemberConfig["initialCluster"]>;
  /** Asks the members of a cluster that runs already; rejects with BootstrapError. */
  joinExisting(config: MemberConfig): Promise<InitialCluster>;
  /** Called once, when the member exists: what the others send comes back through `step`. */
  connect(member: MemberHost): PeerTransport;
}

/** For a member without others. */
export const NO_NETWORK: MemberNetwork = {
  requests: NO_PEER_REQUESTS,
  verifyFirstStart: async ({ initialCluster }) => initialCluster,
  joinExisting: () => Promise.reject(new BootstrapError("cannot join an existing cluster without peers")),
  connect: () => NO_PEERS,
};

export interface MemberParts extends MemberEnvironment {
  /** Undefined without distributed tracing. */
  readonly tracer: Tracer | undefined;
  readonly raft: BootstrappedRaft;
  readonly dataDirWatch: DataDirWatch;
  readonly tokens: TokenKeeper;
  readonly network: MemberNetwork;
  /** The member cannot go on: a disk failed, or its cluster has removed it ({@link MemberRemovedError}). */
  onEnd(reason: Error): void;
}
