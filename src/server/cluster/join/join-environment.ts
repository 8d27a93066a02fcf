/**
 * Everything outside its process that a joining member uses. Real: `repair/node-repair.ts`. Simulated:
 * `test/sim/repair`.
 */
import { urlTexts } from "../../../base/go/go-url.ts";
import type { EmptyStatus, PeerState } from "../../../core/membership/bootstrap-step.ts";
import type { Joiner } from "../../../core/membership/join-step.ts";
import type { Member } from "../../../core/membership/member.ts";
import type { Owner } from "../../../core/start/facts.ts";
import type { FetchedCluster } from "../../../net/peer/peer-requests.ts";
import type { DataDir } from "../../../storage/data-dir.ts";
import type { MemberConfig } from "../../config/member-config.ts";
import type { Outside } from "../../member/member-environment.ts";

/** etcd's Cluster service at a client URL. Rejects with BootstrapError when a retry cannot help. */
export interface ClusterAdmin {
  /** Linearizable. */
  list(endpoint: string): Promise<FetchedCluster>;
  addLearner(endpoint: string, peerUrls: readonly string[]): Promise<unknown>;
  remove(endpoint: string, id: bigint): Promise<unknown>;
  promote(endpoint: string, id: bigint): Promise<unknown>;
  /** A request that needs the root role, and changes nothing. */
  requireRoot(endpoint: string): Promise<unknown>;
}

/** The member without data, as its peer listener sees it. */
export interface EmptyMember {
  status(): EmptyStatus;
  /**
   * Raft traffic arrived: a cluster exists that counts this address as a member. `peerUrls`: the sender's, if given.
   */
  onRaftTraffic(peerUrls: readonly string[]): void;
}

export interface JoinPeers {
  /** Serves the peer URLs until the returned function is called. */
  listen(member: EmptyMember): Promise<() => Promise<void>>;
  /** With `sender`, an empty member takes the request for Raft traffic from this member. */
  probe(peerUrl: string, sender?: Owner): Promise<PeerState>;
  /** Whether this release can run beside these members. */
  isCompatible(members: readonly Member[]): Promise<boolean>;
}

export interface JoinArchive {
  isEmpty(): Promise<boolean>;
  /** Names the newest state, for {@link restore}. */
  newestPoint(): Promise<string>;
  /** Writes the data directory of a member of the new cluster with this token. */
  restore(point: string, token: string): Promise<void>;
  /** Removes the remains of an interrupted {@link restore}. */
  discardRestore(): Promise<void>;
}

export interface JoinEnvironment extends Outside {
  readonly config: MemberConfig;
  readonly dirs: DataDir;
  readonly admin: ClusterAdmin;
  readonly peers: JoinPeers;
  /** Undefined without --backup-url. */
  readonly archive: JoinArchive | undefined;
  /** Undefined without --initial-cluster-from-snapshot. */
  readonly snapshot?: Omit<JoinArchive, "isEmpty"> | undefined;
  /** Deletes a directory, if it exists. Without it, all data that was set aside stays. */
  readonly removeTree?: (path: string) => Promise<void>;
}

/** The client URLs of all voters but the one with this name. Learners refuse membership requests. */
export function voterEndpoints(members: readonly Member[], ownName: string): string[] {
  return members.flatMap(({ isLearner, name, clientURLs }) => (isLearner || name === ownName ? [] : clientURLs));
}

/** The peer URLs of all members but those at this member's. */
export function otherPeerUrls(members: readonly Member[], config: MemberConfig): string[] {
  const own = urlTexts(config.advertisePeerUrls);
  return members.flatMap(({ peerURLs }) => (peerURLs.some((url) => own.includes(url)) ? [] : peerURLs));
}

/** Whether the flags let this member remove an earlier identity of its own. */
export function mayReplace(config: MemberConfig): boolean {
  return config.joinReplace || config.autoBootstrap === true;
}

/** `instance`: as in the EmptyStatus that this process serves. */
export async function findUrlOwner({ config, peers }: JoinEnvironment, instance: string): Promise<Joiner["urlOwner"]> {
  const states = await Promise.all(urlTexts(config.advertisePeerUrls).map((url) => peers.probe(url)));
  const responses = states.filter((state) => state.kind !== "silent");
  if (responses.length === 0) return "unknown";
  return responses.every((state) => state.kind === "empty" && state.status.instance === instance) ? "self" : "other";
}
