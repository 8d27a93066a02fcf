/**
 * One running member (etcd server/etcdserver/server.go). It consists of the replicated state, Raft with its log, the
 * apply loop and the background jobs. `running-member.ts` adds the gRPC services, and `etcd-server.ts` the listeners.
 *
 * The logic is in those components. This class constructs them, starts and stops them in the right order, and routes
 * Raft's output. Members that `MemberHost` declares are documented there.
 */

import { TransientSet } from "../../base/collections/transient-set.ts";
import { type EtcdError, etcdError } from "../../base/errors/etcd-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Clock } from "../../base/io/clock.ts";
import { runAllSteps } from "../../base/io/closing.ts";
import type { Logger } from "../../base/io/logger.ts";
import type { Random } from "../../base/io/random.ts";
import { ClientMemory, UNLIMITED } from "../../wire/socket/client-memory.ts";
import type { Tracer } from "../../wire/tracing/tracer.ts";
import { BackendOutOfSpaceError } from "../disk/bolt/errors.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { ConfState, Entry } from "../raft/types.ts";
import type { QuotaReserve } from "../state/apply/quota-cost.ts";
import { ResponseHeaderEncoder } from "../state/kv/response-header.ts";
import { LeaseClock } from "../state/lease/lease-clock.ts";
import { WatchHub } from "../state/watch/watch-hub.ts";
import { type ApplyPipeline, createApplyPipeline } from "./apply/apply-pipeline.ts";
import { StoreEvents } from "./apply/store-events.ts";
import type { BootstrappedRaft } from "./bootstrap/bootstrap.ts";
import type { MemberConfig } from "./config/member-config.ts";
import { Features } from "./features.ts";
import { MemberDamage } from "./member-damage.ts";
import type { MemberHost } from "./member-host.ts";
import type { MemberParts } from "./member-parts.ts";
import { MemberState, type OpenDatabase } from "./member-state.ts";
import type { MemberMetrics } from "./metrics/member-metrics.ts";
import { SlowRequests } from "./metrics/slow-requests.ts";
import { SlownessLog } from "./metrics/slowness-log.ts";
import { MemberRemovedError } from "./peer/peer-error.ts";
import type { PeerTransport } from "./peer-transport.ts";
import { publish } from "./publication.ts";
import type { Leadership } from "./raft/leadership.ts";
import type { LinearizableReads } from "./raft/linearizable-reads.ts";
import { MemberRaft } from "./raft/member-raft.ts";
import type { RequestCall } from "./raft/pending-requests.ts";
import type { Proposer } from "./raft/proposer.ts";
import { saveIndex } from "./saved-index/save-index.ts";
import type { SnapshotFiles } from "./snapshot/snapshot-files.ts";
import { SnapshotRestart } from "./snapshot/snapshot-restart.ts";
import { CompactionRunner } from "./upkeep/compaction-runner.ts";
import { Defragmentation } from "./upkeep/defragmentation.ts";
import type { VersionKeeper } from "./upkeep/version-keeper.ts";

export class Member implements MemberHost {
  readonly config: MemberConfig;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly clock: Clock;
  readonly leaseClock: LeaseClock = new LeaseClock();
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: MemberMetrics;
  readonly tracer: Tracer | undefined;
  readonly slowness: SlownessLog;
  readonly slowRequests: SlowRequests;
  readonly header: ResponseHeaderEncoder;
  readonly hub: WatchHub;
  readonly clientMemory: ClientMemory;
  readonly raft: MemberRaft;
  readonly snapshotFiles: SnapshotFiles;
  readonly leadership: Leadership;
  readonly reads: LinearizableReads;
  readonly proposer: Proposer;
  readonly compactions: CompactionRunner;
  readonly defragmentation: Defragmentation;
  readonly damage: MemberDamage;
  readonly versions: VersionKeeper;
  readonly features: Features;
  readonly peers: PeerTransport;
  readonly onLeaderChange: TransientSet<() => void> = new TransientSet();
  readonly onApplied: Set<(index: number) => void> = new Set();
  readonly onAuthChange: Set<() => void> = new Set();
  /** See {@link MemberParts.mayRestart}. */
  readonly mayRestart: boolean;
  readonly #ready: PromiseWithResolvers<void> = Promise.withResolvers<void>();
  readonly #parts: MemberParts;
  readonly #events: StoreEvents;
  readonly #apply: ApplyPipeline;
  #state: MemberState;
  #isRemoved = false;
  #published = false;
  #stopping = false;
  /**
   * True if the member has stopped by itself or has failed during shutdown. Its in-memory state is then not trusted, so
   * the key index is not saved.
   */
  #hasEnded = false;

  /**
   * `database` is separate from `parts` because the member keeps `parts`, and the database's key index must be freed
   * when a snapshot replaces it.
   */
  constructor(parts: MemberParts, database: OpenDatabase) {
    const { config, clock, random, logger, raft, network } = parts;
    const { memberId, clusterId } = raft;
    this.#parts = parts;
    this.config = config;
    this.memberId = memberId;
    this.clusterId = clusterId;
    this.clock = clock;
    this.random = random;
    this.logger = logger;
    this.features = new Features(logger);
    this.metrics = parts.metrics;
    this.tracer = parts.tracer;
    this.mayRestart = parts.mayRestart;
    const roundTripMs = (): number => this.peers.roundTripMsMax?.() ?? 0;
    this.slowness = new SlownessLog({ ...parts, waits: parts.metrics.waits, roundTripMs });
    this.slowRequests = new SlowRequests({ ...parts, slowness: this.slowness });
    this.header = new ResponseHeaderEncoder({ clusterId, memberId }, database.consistent.term);
    this.damage = new MemberDamage(this);

    // The replicated state and its watchers.
    this.clientMemory = new ClientMemory(UNLIMITED, this);
    this.#state = this.#openState(database, raft.seed);
    this.clientMemory.resize(this.#state.memory.clientLimits);
    this.#events = new StoreEvents(this.#state.store, this.clock);
    this.hub = new WatchHub(this.#events, {
      secret: random.integer(2 ** 32),
      queuedBytesMax: config.watchQueuedBytes,
      totalBytesMax: config.watchTotalBytes,
      totalEventsMax: config.watchTotalEvents,
      looksMax: config.watchMatchesMax,
      revisionBytesMax: () => this.#state.memory.responseBytesMax,
      onOversized: (reason) => logger.warn("cancelled a watch", { reason }),
    });

    this.raft = new MemberRaft(this, parts, {
      applyEntries: (entries, done) => this.#applyEntries(entries, done),
      applySnapshot: (snapshot, done) => this.#apply.installer.install(snapshot, done),
      sendSnapshot: (message) => this.#apply.snapshots.send(message),
    });
    this.snapshotFiles = this.raft.snapshotFiles;
    this.leadership = this.raft.leadership;
    this.reads = this.raft.reads;
    this.proposer = this.raft.proposer;

    // The apply loop and the work that follows from it.
    this.compactions = new CompactionRunner({
      ...parts,
      watchers: this.hub,
      mustWait: () => this.features.space.pausesCompaction(),
      freeDiskSpace: () => this.snapshotFiles.freeDiskSpace(),
    });
    this.#apply = createApplyPipeline(this, parts, {
      events: this.#events,
      consistent: database.consistent,
      mayRestart: parts.mayRestart,
      replaceState: (received) => {
        this.#state = this.#openState(received, undefined, this.#state.auth);
        this.features.onSnapshot();
      },
    });
    this.versions = this.#apply.versions;

    this.defragmentation = new Defragmentation(this);
    this.peers = network.connect(this);
  }

  /**
   * Builds the state on a database. `seed` lists the members that are known before any entry is applied (see
   * {@link BootstrappedRaft}). `auth` is the previous state's auth store, which is reused after a snapshot.
   */
  #openState(database: OpenDatabase, seed: BootstrappedRaft["seed"], auth?: MemberState["auth"]): MemberState {
    const { config, memberId, clusterId, header, clientMemory, features } = this;
    const { tokens } = this.#parts;
    const reserve: QuotaReserve = {
      get reserveBytes() {
        return features.space.reserveBytes;
      },
      hasSpace: (costBytes) => features.space.hasSpace(costBytes),
    };
    const options = { config, memberId, clusterId, tokens, seed, header, auth, clientMemory, reserve };
    return new MemberState(database, options);
  }

  // --- Accessors for the services ---

  get state(): MemberState {
    return this.#state;
  }

  get leader(): bigint {
    return this.leadership.leader;
  }

  get isLeader(): boolean {
    return this.leadership.leader === this.memberId;
  }

  get committedIndex(): number {
    return this.raft.log.committedIndex;
  }

  get appliedIndex(): number {
    return this.#apply.loop.appliedIndex;
  }

  get isReplaying(): boolean {
    return this.#apply.loop.isReplaying;
  }

  /** The index of the last entry that the database contains. After a restart it may be ahead of the applied index. */
  get consistentIndex(): number {
    return this.#apply.loop.consistentIndex;
  }

  get confState(): ConfState {
    return this.#apply.loop.confState;
  }

  get node(): RawNode {
    return this.raft.driver.node;
  }

  /** The WAL, and Raft's view of its durable entries. */
  get stored(): Pick<BootstrappedRaft, "wal" | "storage"> {
    return this.#parts.raft;
  }

  /** Saves a snapshot after the next applied entry. */
  forceSnapshot(): void {
    this.#apply.snapshots.force();
  }

  get isStopping(): boolean {
    return this.#stopping;
  }

  /**
   * Resolves once the member has published its name and client URLs through Raft, and no feature holds it back. It
   * serves clients from then on.
   */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** True once the cluster has removed this member. Peers may report the removal before it is in this member's log. */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  get isPublished(): boolean {
    return this.#published;
  }

  /**
   * True if the disk has no space for the next WAL segment or the next database commit. Writes are then rejected, and
   * reads continue.
   */
  get outOfSpace(): boolean {
    return this.raft.log.outOfSpace || this.#state.backend.outOfSpace;
  }

  get misplacement(): EtcdError | undefined {
    return this.#parts.dataDirWatch.refusal;
  }

  linearizableRead(call?: RequestCall): Promise<void> {
    return new Promise((resolve, reject) =>
      this.reads.add((error) => {
        if (error === undefined && !call?.cancelled) resolve();
        else reject(error ?? etcdError("Canceled"));
      }, call),
    );
  }

  reportUnreachable(id: bigint): void {
    this.raft.reportUnreachable(id);
  }

  transferLeader(target: bigint): void {
    this.raft.driver.transferLeader(target);
  }

  // --- Raft's output ---

  #applyEntries(entries: readonly Entry[], done: () => void): void {
    this.#apply.loop.apply(entries, () => {
      this.features.onEntries(entries);
      done();
      this.#apply.snapshots.snapshotIfNeeded(entries);
    });
  }

  // --- Lifecycle ---

  /** Starts the background jobs and Raft, and publishes the member's name and client URLs. */
  start(): void {
    this.versions.logStart();
    const { resumedCompaction } = this.#state;
    if (resumedCompaction !== undefined) this.#apply.effects.compactionAccepted(resumedCompaction);
    this.features.start();
    this.raft.start();
    void (this.features.untilPublish()?.then(() => publish(this)) ?? publish(this))
      .then((isPublished) => isPublished && this.features.untilReady())
      .then((isReady) => {
        if (!isReady) return;
        this.#published = true;
        this.#ready.resolve();
      });
  }

  /** Gives every lease its full TTL again, as a new leader does. */
  restartLeases(): void {
    if (this.isLeader) this.#apply.effects.promoteLessor();
  }

  /** Stops the member. No more writes are acknowledged, and all acknowledged writes are durable. */
  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    const jobsStopped = this.features.stop();
    this.raft.stop();
    this.#apply.loop.stop();
    this.raft.refuseRequests();
    // Abort WAL writes that are waiting, for disk space for example, because the steps below may wait for those writes.
    this.#parts.raft.wal.endWaits();
    // Let a snapshot installation finish first. It may connect to peers and enable authentication, which would undo the
    // next two steps.
    await this.#apply.installer.idle;
    // The timer that expires old tokens would keep the process alive.
    this.#parts.tokens.disable();
    this.peers.stop();
    await this.compactions.stop();
    await this.#apply.snapshots.idle;
    await jobsStopped;
    await runAllSteps([() => this.raft.close(), () => this.#closeDatabase(), () => this.features.close()]);
  }

  async #closeDatabase(): Promise<void> {
    try {
      await this.#state.backend.close();
    } catch (error) {
      // If a full disk prevents the last commit, the next start replays those writes from the WAL.
      if (!(error instanceof BackendOutOfSpaceError)) throw error;
      return;
    }
    const isHealthy = !this.#hasEnded && this.damage.current === undefined && this.misplacement === undefined;
    if (isHealthy) await saveIndex(this.#parts, this.#state);
  }

  /**
   * Handles a fatal error: logs it, stops Raft and the apply loop, and notifies the owner, unless the member is already
   * stopping.
   */
  fail(error: unknown): void {
    this.#hasEnded = true;
    if (this.#stopping) return;
    if (error instanceof SnapshotRestart) this.logger.warn(error.message);
    else
      this.logger.error("the member cannot go on", {
        error: reasonOf(error),
        cause: error instanceof Error && error.cause instanceof Error ? error.cause.message : undefined,
      });
    this.raft.driver.stop();
    // Stop applying, even in the middle of an entry, since the database may accept no more writes.
    this.#apply.loop.stop();
    this.end(error as Error);
  }

  /** Asks the owner to stop this member. */
  end(reason: Error): void {
    this.#hasEnded = true;
    this.#isRemoved ||= reason instanceof MemberRemovedError;
    if (!this.#stopping) this.#parts.onEnd(reason);
  }
}
