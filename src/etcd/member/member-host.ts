/**
 * Everything that `Member` (`member.ts`) offers to its own parts. A part does not take the whole interface: it declares
 * the few members that it uses, as a `Pick<MemberHost, ...>`.
 */

import type { TransientSet } from "../../base/collections/transient-set.ts";
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import type { ClientMemory } from "../../wire/socket/client-memory.ts";
import type { Tracer } from "../../wire/tracing/tracer.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { ConfState } from "../raft/types.ts";
import type { ResponseHeaderEncoder } from "../state/kv/response-header.ts";
import type { LeaseClock } from "../state/lease/lease-clock.ts";
import type { WatchHub } from "../state/watch/watch-hub.ts";
import type { MemberConfig } from "./config/member-config.ts";
import type { Features } from "./features.ts";
import type { MemberDamage } from "./member-damage.ts";
import type { MemberState } from "./member-state.ts";
import type { MemberMetrics } from "./metrics/member-metrics.ts";
import type { SlowRequests } from "./metrics/slow-requests.ts";
import type { SlownessLog } from "./metrics/slowness-log.ts";
import type { PeerTransport } from "./peer-transport.ts";
import type { LinearizableReads } from "./raft/linearizable-reads.ts";
import type { Proposer } from "./raft/proposer.ts";
import type { SnapshotFiles } from "./snapshot/snapshot-files.ts";
import type { CompactionRunner } from "./upkeep/compaction-runner.ts";

export interface MemberHost {
  // --- Identity and environment ---

  /** The parsed and validated settings. */
  readonly config: MemberConfig;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** The source of time and timers. Tests pass a simulated clock. */
  readonly clock: Clock;
  /** Converts a time of `clock` to the time that the lessor uses for lease expiry. */
  readonly leaseClock: LeaseClock;

  /** Everything that etcd does not have, and the background jobs. */
  readonly features: Features;

  // --- Logging, metrics and tracing ---

  readonly logger: Logger;
  /** The counters and histograms that `/metrics` reports. */
  readonly metrics: MemberMetrics;
  /** The tracer, or undefined if distributed tracing is off. */
  readonly tracer: Tracer | undefined;
  /** Logs rate-limited warnings about slow operations, with their measured cause. */
  readonly slowness: SlownessLog;
  /** Logs etcd's warnings about slow and failed requests. */
  readonly slowRequests: SlowRequests;

  // --- Replicated state ---

  /** The store, leases, auth, alarms and membership. Installing a snapshot replaces this object, so do not keep it. */
  readonly state: MemberState;
  /** The index of the last applied entry. */
  readonly appliedIndex: number;
  /**
   * True until the member has applied the entries that its WAL held at the start. Until then the state may be stale,
   * and nothing may be proposed on the basis of it.
   */
  readonly isReplaying: boolean;
  /** Raft's configuration as of `appliedIndex`. */
  readonly confState: ConfState;
  /** Runs the MVCC compactions of the store in the background. */
  readonly compactions: CompactionRunner;

  // --- Serving clients ---

  /** Encodes response headers, and holds the Raft term that they report. */
  readonly header: ResponseHeaderEncoder;
  /** Delivers events to watchers. */
  readonly hub: WatchHub;
  /** Tracks and limits the memory that is held for clients. */
  readonly clientMemory: ClientMemory;

  // --- Raft ---

  /** The Raft node, for reading its status. */
  readonly node: RawNode;
  /** The ID of the leader, or NONE if no leader is known. */
  readonly leader: bigint;
  readonly isLeader: boolean;
  /**
   * `confirm()` resolves to whether this member still leads. If another leader may have been elected, it asks a quorum.
   */
  readonly leadership: { confirm(): Promise<boolean> };
  /** Proposes requests to Raft, and reports their results. */
  readonly proposer: Proposer;
  /** Queues linearizable reads, with callbacks. */
  readonly reads: LinearizableReads;
  /** The snapshot files on disk, and the databases that were received with snapshots. */
  readonly snapshotFiles: SnapshotFiles;
  /** The connections to the other members. */
  readonly peers: PeerTransport;
  /** Resolves once this member has applied everything that was committed before the call. */
  linearizableRead(): Promise<void>;
  /** Asks Raft to make `target` the leader. Does not wait for the outcome. */
  transferLeader(target: bigint): void;
  /** Reports to Raft that messages to member `id` do not arrive. */
  reportUnreachable(id: bigint): void;

  // --- Listeners ---

  /** Called whenever the leader changes. */
  readonly onLeaderChange: TransientSet<() => void>;
  /** Called with the applied index whenever some entries, or a snapshot, have been applied. */
  readonly onApplied: Set<(index: number) => void>;
  /** Called when a user may have lost a permission. Not called for changes that only grant permissions. */
  readonly onAuthChange: Set<() => void>;

  // --- The disk ---

  /** Known damage of this member's database or WAL. */
  readonly damage: MemberDamage;
  /** True while the disk is too full for the WAL or the database. */
  readonly outOfSpace: boolean;
  /** The error for writes while the member's files are removed, moved or replaced. Undefined otherwise. */
  readonly misplacement: EtcdError | undefined;

  // --- Lifecycle ---

  /** True once the member has started to shut down. */
  readonly isStopping: boolean;
  /** Reports a fatal error: logs it, stops Raft and the apply loop, and calls `end()`. */
  fail(error: unknown): void;
  /** Asks the code that runs this member (`member-loop.ts`) to stop it. */
  end(reason: Error): void;
}
