/**
 * The external dependencies of a joining member. `node-repair.ts` has the real implementation, and `test/sim/repair`
 * the simulated one.
 */
import { urlTexts } from "../../base/go/go-url.ts";
import type { DataDir } from "../../etcd/disk/data-dir.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import type { FetchedCluster } from "../../etcd/member/peer/peer-requests.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import type { Owner } from "../../recovery/rules/facts.ts";
import type { EmptyStatus, PeerState } from "./rules/bootstrap-step.ts";
import type { Joiner } from "./rules/join-step.ts";

/** etcd's Cluster service at a client URL. Rejects with BootstrapError when a retry cannot help. */
export interface ClusterAdmin {
  /** Reads the member list with a linearizable read. */
  list(endpoint: string): Promise<FetchedCluster>;
  addLearner(endpoint: string, peerUrls: readonly string[]): Promise<unknown>;
  remove(endpoint: string, id: bigint): Promise<unknown>;
  promote(endpoint: string, id: bigint): Promise<unknown>;
  /** Tests the credentials with a read-only request that needs the root role. */
  requireRoot(endpoint: string): Promise<unknown>;
}

/** The interface through which the peer listener talks to a member without data. */
export interface EmptyMember {
  status(): EmptyStatus;
  /**
   * Called when Raft traffic arrives, which shows that a running cluster lists this address as a member. `peerUrls` are
   * the sender's URLs, if the request has them.
   */
  onRaftTraffic(peerUrls: readonly string[]): void;
}

export interface JoinPeers {
  /** Serves the peer URLs until the returned function is called. */
  listen(member: EmptyMember): Promise<() => Promise<void>>;
  /**
   * Asks a peer URL what runs there. With `sender`, the request carries Raft's sender headers, so that a member without
   * data treats it as Raft traffic.
   */
  probe(peerUrl: string, sender?: Owner): Promise<PeerState>;
  /** True if this release is compatible with the cluster version of these members. */
  isCompatible(members: readonly Member[]): Promise<boolean>;
}

export interface JoinArchive {
  isEmpty(): Promise<boolean>;
  /** Returns the restore point (`first-state.ts`) of the newest state, as input for {@link restore}. */
  newestPoint(): Promise<string>;
  /** Writes the data directory of a member of the new cluster with this token. */
  restore(point: string, token: string): Promise<void>;
}

export interface JoinEnvironment extends Platform {
  readonly config: MemberConfig;
  readonly dirs: DataDir;
  readonly admin: ClusterAdmin;
  readonly peers: JoinPeers;
  /** The backup archive. Undefined without --backup-url. */
  readonly archive: JoinArchive | undefined;
  /** The snapshot file to start from. Undefined without --initial-cluster-from-snapshot. */
  readonly snapshot?: Omit<JoinArchive, "isEmpty"> | undefined;
  /**
   * Deletes a directory tree, if it exists. If this function is not provided, old data in the `set-aside` folder is
   * never deleted.
   */
  readonly removeTree?: (path: string) => Promise<void>;
}

/** Returns the client URLs of all voters except the one named `ownName`. Learners reject membership requests. */
export function voterEndpoints(members: readonly Member[], ownName: string): string[] {
  return members.flatMap(({ isLearner, name, clientURLs }) => (isLearner || name === ownName ? [] : clientURLs));
}

/** Returns the peer URLs of all members, except for members that share a peer URL with this member. */
export function otherPeerUrls(members: readonly Member[], config: MemberConfig): string[] {
  const own = urlTexts(config.advertisePeerUrls);
  return members.flatMap(({ peerURLs }) => (peerURLs.some((url) => own.includes(url)) ? [] : peerURLs));
}

/** True if the flags allow this member to remove its own previous identity (its old member ID) from the cluster. */
export function mayReplace(config: MemberConfig): boolean {
  return config.joinReplace || config.autoBootstrap;
}

/**
 * Finds out whether this process or another one serves this member's advertised peer URLs. `instance` is the random ID
 * that this process reports on its peer port (`EmptyStatus`).
 */
export async function findUrlOwner({ config, peers }: JoinEnvironment, instance: string): Promise<Joiner["urlOwner"]> {
  const states = await Promise.all(urlTexts(config.advertisePeerUrls).map((url) => peers.probe(url)));
  const responses = states.filter((state) => state.kind !== "silent");
  if (responses.length === 0) return "unknown";
  return responses.every((state) => state.kind === "empty" && state.status.instance === instance) ? "self" : "other";
}
