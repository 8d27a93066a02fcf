/**
 * The member as its own parts see it: who it is, what it holds, and the ways to raft and to the others. {@link Member}
 * puts them together.
 */

import type { TransientSet } from "../../base/collections/transient-set.ts";
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { ResponseHeaderEncoder } from "../../core/kv/response-header.ts";
import type { LeaseClock } from "../../core/lease/lease-clock.ts";
import type { RawNode } from "../../core/raft/raw-node.ts";
import type { ConfState } from "../../core/raft/types.ts";
import type { WatchHub } from "../../core/watch/watch-hub.ts";
import type { Clock } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import type { Tracer } from "../../net/tracing/tracer.ts";
import type { ClientMemory } from "../../net/transport/socket/client-memory.ts";
import type { MemberConfig } from "../config/member-config.ts";
import type { MemberDamage } from "./damage/member-damage.ts";
import type { Following } from "./following.ts";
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
  readonly config: MemberConfig;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly clock: Clock;
  /** Converts a time of `clock` for the lessor. */
  readonly leaseClock: LeaseClock;
  readonly logger: Logger;
  readonly metrics: MemberMetrics;
  readonly tracer: Tracer | undefined;
  readonly slowness: SlownessLog;
  readonly slowRequests: SlowRequests;
  readonly header: ResponseHeaderEncoder;
  readonly hub: WatchHub;
  readonly clientMemory: ClientMemory;
  readonly snapshotFiles: SnapshotFiles;
  readonly reads: LinearizableReads;
  readonly proposer: Proposer;
  /** Resolves to whether this member still leads, asked of the others when it may have been replaced. */
  readonly leadership: { confirm(): Promise<boolean> };
  readonly compactions: CompactionRunner;
  readonly peers: PeerTransport;
  readonly onLeaderChange: TransientSet<() => void>;
  readonly onApplied: Set<(index: number) => void>;
  /** Somebody may have lost a right. Changes that only give rights are not told. */
  readonly onAuthChange: Set<() => void>;
  readonly state: MemberState;
  readonly damage: MemberDamage;
  readonly voterDisks: { readonly hasAlternative: boolean; unfitSuccessors(): bigint[] };
  readonly leader: bigint;
  readonly isLeader: boolean;
  readonly appliedIndex: number;
  /** It has not applied all that its WAL held at the start: nothing is to be proposed from that state. */
  readonly isReplaying: boolean;
  readonly confState: ConfState;
  readonly node: RawNode;
  readonly isStopping: boolean;
  readonly outOfSpace: boolean;
  /** With --auto-maintenance: told before this member proposes NOSPACE. */
  readonly quotaAlarm: { claim(): Promise<void> } | undefined;
  /** Why it takes no writes, while its files are not in their place. */
  readonly misplacement: EtcdError | undefined;
  /** With --follow, until it is promoted. */
  readonly follower: Following | undefined;
  linearizableRead(): Promise<void>;
  transferLeader(target: bigint): void;
  reportUnreachable(id: bigint): void;
  fail(error: unknown): void;
  end(reason: Error): void;
}
