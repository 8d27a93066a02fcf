/**
 * The members of one raft cluster as this server sees them, with the cluster version and the downgrade job.
 *
 * Changes come only from committed entries, exactly once each: the caller must skip entries at or below the consistent
 * index. They are written to the backend in the caller's batch. They are validated against the backend and not against
 * memory, because a joining member loads the other members from `/members` (`seed`) before it applies the entries that
 * add them.
 *
 * Invariants: a removed ID is never added again; two members never share a peer URL; there are at most `learnersMax`
 * learners.
 * Source of behaviour: etcd server/etcdserver/api/membership/cluster.go, etcdserver/server.go (applyConfChange).
 */
import { assert, unreachable } from "../../../base/assert.ts";
import { ConfChangeType } from "../../../base/proto/generated/raft.ts";
import { type Version, versionLessThan } from "../../../base/text/semver.ts";
import type { Backend } from "../mvcc/backend.ts";
import { type DowngradeInfo, isServerTooOld, NO_DOWNGRADE } from "../version/downgrade.ts";
import { SERVER_VERSION } from "../version/server-version.ts";
import { type MemberChange, parseConfChangeContext } from "./conf-change-context.ts";
import { createMember, type Member, type MemberAttributes, membersById, sortedIds } from "./member.ts";
import type { MembershipRefusal } from "./membership-error.ts";
import {
  loadClusterVersion,
  loadDowngradeInfo,
  loadMembers,
  loadRemovedIds,
  saveClusterVersion,
  saveDowngradeInfo,
  saveMember,
  saveMemberRemoval,
} from "./membership-store.ts";
import { encodeV2Membership } from "./v2-snapshot.ts";

/** etcd's default for --max-learners. */
const LEARNERS_MAX_DEFAULT = 1;

/**
 * The effect of an applied configuration change. The server uses it to add or remove peer connections, and for logs and
 * metrics.
 */
export type MembershipChange =
  | { readonly kind: "added"; readonly member: Member }
  /** `member` is undefined if the ID was unknown, in which case nothing changed. */
  | { readonly kind: "promoted" | "removed" | "updated"; readonly id: bigint; readonly member: Member | undefined };

/** The cluster runs a newer version than this server supports: the member must stop. */
export class ServerTooOldError extends Error {
  override readonly name = "ServerTooOldError";

  constructor() {
    super("invalid downgrade; server version is lower than determined cluster version");
  }
}

export interface RaftClusterOptions {
  readonly localId: bigint;
  readonly clusterId: bigint;
  readonly backend: Backend;
  readonly learnersMax?: number;
  /** The version of this server. Tests override it. */
  readonly serverVersion?: Version;
}

export class RaftCluster {
  readonly localId: bigint;
  readonly clusterId: bigint;
  readonly learnersMax: number;
  readonly #backend: Backend;
  #members = new Map<bigint, Member>();
  #removed = new Set<bigint>();
  #version: Version | undefined;
  #downgrade: DowngradeInfo = NO_DOWNGRADE;
  readonly #serverVersion: Version;
  /** The cached result of `snapshotData()`. Every change clears it. */
  #snapshotData: Uint8Array | undefined;

  /** Creates a cluster without members. Call `recover` or `seed` to fill it. */
  constructor(options: RaftClusterOptions) {
    this.localId = options.localId;
    this.clusterId = options.clusterId;
    this.learnersMax = options.learnersMax ?? LEARNERS_MAX_DEFAULT;
    this.#backend = options.backend;
    this.#serverVersion = options.serverVersion ?? SERVER_VERSION;
  }

  /**
   * Adds members in memory only, before the entries that add them are applied. They come from --initial-cluster or from
   * a peer's `/members`.
   */
  seed(members: readonly Member[]): void {
    for (const member of members) this.#members.set(member.id, member);
    this.#snapshotData = undefined;
  }

  /**
   * Reloads all state from the backend. Throws ServerTooOldError if the cluster version is newer than this server
   * supports.
   */
  recover(): void {
    this.#members = loadMembers(this.#backend);
    this.#removed = loadRemovedIds(this.#backend);
    this.#version = loadClusterVersion(this.#backend);
    this.#downgrade = loadDowngradeInfo(this.#backend) ?? NO_DOWNGRADE;
    this.#snapshotData = undefined;
    this.#checkVersion();
  }

  /** All members, sorted by ID. */
  members(): Member[] {
    return membersById(this.#members.values());
  }

  /** The voting members, sorted by ID. */
  votingMembers(): Member[] {
    return this.members().filter((member) => !member.isLearner);
  }

  member(id: bigint): Member | undefined {
    return this.#members.get(id);
  }

  /** IDs of all members, ascending. */
  memberIds(): bigint[] {
    return sortedIds(this.#members.keys());
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  /** IDs of removed members, ascending. */
  removedIds(): bigint[] {
    return sortedIds(this.#removed);
  }

  /**
   * True if this server is a learner. False if it is not in the member list yet, like a joining member before it
   * receives its snapshot.
   */
  get isLocalMemberLearner(): boolean {
    return this.#members.get(this.localId)?.isLearner ?? false;
  }

  /** The cluster version. Undefined until the first leader has decided it. */
  get version(): Version | undefined {
    return this.#version;
  }

  get downgradeInfo(): DowngradeInfo {
    return this.#downgrade;
  }

  /**
   * Encodes the members, removed IDs and cluster version for a raft snapshot (`Snapshot.data`). The result is cached
   * until the next change, because the Raft log is compacted every few entries. The caller must not modify it.
   */
  snapshotData(): Uint8Array {
    this.#snapshotData ??= encodeV2Membership({
      members: [...this.#members.values()],
      removedIds: [...this.#removed],
      version: this.#version,
    });
    return this.#snapshotData;
  }

  /**
   * Validates a committed change. Returns the reason for rejecting it, or undefined if it is valid. A rejected change
   * must be passed to raft with node ID 0, so that all members skip it in the same way. An unreadable context means a
   * corrupt log, and fails an assertion.
   */
  refuse(change: MemberChange): MembershipRefusal | undefined {
    const members = loadMembers(this.#backend);
    const id = change.nodeId;
    if (loadRemovedIds(this.#backend).has(id)) return "IDRemoved";
    switch (change.type) {
      case ConfChangeType.ConfChangeAddNode:
      case ConfChangeType.ConfChangeAddLearnerNode: {
        const { member, isPromote } = contextOf(change);
        if (isPromote) {
          const learner = members.get(id);
          if (learner === undefined) return "IDNotFound";
          return learner.isLearner ? undefined : "MemberNotLearner";
        }
        if (members.has(id)) return "IDExists";
        if (sharesPeerURL(members.values(), member.peerURLs)) return "PeerURLExists";
        if (!member.isLearner || change.type !== ConfChangeType.ConfChangeAddLearnerNode) return undefined;
        return members.size - votersOf(members).length < this.learnersMax ? undefined : "TooManyLearners";
      }
      case ConfChangeType.ConfChangeRemoveNode:
        if (!members.delete(id)) return "IDNotFound";
        // DIVERGES: raft does not support a cluster without voters. etcd panics here, and again at each start.
        return votersOf(members).length > 0 ? undefined : "LastVoter";
      case ConfChangeType.ConfChangeUpdateNode: {
        if (!members.delete(id)) return "IDNotFound";
        return sharesPeerURL(members.values(), contextOf(change).member.peerURLs) ? "PeerURLExists" : undefined;
      }
      default:
        return unreachable(change.type);
    }
  }

  /** Applies a change that `refuse` has accepted. */
  apply(change: MemberChange): MembershipChange {
    const id = change.nodeId;
    switch (change.type) {
      case ConfChangeType.ConfChangeAddNode:
      case ConfChangeType.ConfChangeAddLearnerNode: {
        const { member, isPromote } = contextOf(change);
        if (isPromote) return { kind: "promoted", id, member: this.#replace(id, { isLearner: false }) };
        this.#save(member);
        return { kind: "added", member };
      }
      case ConfChangeType.ConfChangeRemoveNode: {
        const member = this.#members.get(id);
        saveMemberRemoval(this.#backend, id);
        this.#members.delete(id);
        this.#removed.add(id);
        this.#snapshotData = undefined;
        return { kind: "removed", id, member };
      }
      case ConfChangeType.ConfChangeUpdateNode: {
        // Only the peer URLs can be updated: learners become voters by promotion.
        const { peerURLs } = contextOf(change).member;
        return { kind: "updated", id, member: this.#replace(id, { peerURLs }) };
      }
      default:
        return unreachable(change.type);
    }
  }

  /**
   * Applies ClusterMemberAttrSet, by which a member publishes its name and client URLs. Returns false, and changes
   * nothing, if the member has been removed in the meantime.
   */
  updateAttributes(id: bigint, { name, clientURLs }: MemberAttributes): boolean {
    if (this.#replace(id, { name, clientURLs }) !== undefined) return true;
    assert(this.#removed.has(id), "attributes for a member that never existed");
    return false;
  }

  /**
   * Applies ClusterVersionSet. Returns true if the version decreased. After such a downgrade the member takes a
   * snapshot immediately.
   */
  setVersion(version: Version): boolean {
    const before = this.#version;
    this.#version = version;
    this.#snapshotData = undefined;
    this.#checkVersion();
    saveClusterVersion(this.#backend, version);
    return before !== undefined && versionLessThan(version, before);
  }

  /** Applies DowngradeInfoSet, which starts or cancels a downgrade. */
  setDowngradeInfo(info: DowngradeInfo): void {
    saveDowngradeInfo(this.#backend, info);
    this.#downgrade = info;
  }

  #replace(id: bigint, fields: Partial<Member>): Member | undefined {
    const member = this.#members.get(id);
    if (member === undefined) return undefined;
    const changed = createMember({ ...member, ...fields });
    this.#save(changed);
    return changed;
  }

  #save(member: Member): void {
    saveMember(this.#backend, member);
    this.#members.set(member.id, member);
    this.#snapshotData = undefined;
  }

  #checkVersion(): void {
    if (this.#version !== undefined && isServerTooOld(this.#serverVersion, this.#version)) {
      throw new ServerTooOldError();
    }
  }
}

function votersOf(members: ReadonlyMap<bigint, Member>): Member[] {
  return [...members.values()].filter((member) => !member.isLearner);
}

function sharesPeerURL(members: Iterable<Member>, peerURLs: readonly string[]): boolean {
  const wanted = new Set(peerURLs);
  for (const member of members) if (member.peerURLs.some((url) => wanted.has(url))) return true;
  return false;
}

function contextOf(change: MemberChange): { readonly member: Member; readonly isPromote: boolean } {
  const context = parseConfChangeContext(change.context);
  assert(context !== undefined, "a ConfChange has a context that is not a member");
  assert(context.member.id === change.nodeId, "a ConfChange names another member than its context");
  return context;
}
