/**
 * One member in a container that its keys fill, and the heaviest requests on them (ADR 0063). Each runs twice on a copy
 * of the same directory: to its end, and with a kill in its middle. Both must leave a member that starts, with the same
 * revision and hash. `bench/memory-limit.ts` runs it at full size.
 */
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { metricValue, parseMetrics } from "../../../src/apps/doctor/metrics.ts";
import { EMPTY_BYTES, utf8 } from "../../../src/base/bytes.ts";
import {
  DeleteRangeRequest,
  HashKVRequest,
  HashKVResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  MemberAddRequest,
  MemberAddResponse,
  PutRequest,
  RangeRequest,
  RequestOp,
  SortOrder,
  SortTarget,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from "../../../src/base/proto/generated/rpc.ts";
import { RECORD_PATH } from "../../../src/recovery/rules/markers.ts";
import { ContainerNetwork } from "../../real/container-network.ts";
import { ProcessCluster, type ProcessMember } from "../../real/process-cluster.ts";

const WAIT_MS = 600_000;
const LEASE = 7n;
const ALL = { key: utf8("\0"), rangeEnd: utf8("\0") };
const FLAGS = [
  // With these timings, the request timeout is 105 s.
  "--heartbeat-interval=500",
  "--election-timeout=50000",
  "--snapshot-count=100",
  "--snapshot-catchup-entries=10",
  "--compaction-batch-limit=10000",
];

export interface DrillOptions {
  readonly megabytes: number;
  /** Default: enough keys that the process, a full page cache and the data take 60% of the limit. */
  readonly keys?: number | undefined;
  /** All keys belong to one lease. */
  readonly isLeased: boolean;
  /** Real etcd also opens a copy of the data directory after each kill. */
  readonly withEtcd: boolean;
  /** Command of our members; default: the built program. */
  readonly ours?: readonly string[] | undefined;
}

export interface DrillResult {
  readonly outcome: string;
  readonly seconds: number;
  /** The peak anonymous memory, during the request and after the kill. */
  readonly peakMiB: number;
  readonly restartPeakMiB: number;
}

interface Operation {
  /** The operation needs a drill whose keys belong to a lease. */
  readonly isLeased?: boolean;
  /** The member is also killed while it replays the request at its restart. */
  readonly killsStart?: boolean;
  /** A setup step, which is not measured. */
  before?(drill: LimitDrill): Promise<unknown>;
  /** Resolves to a description of the outcome. */
  run(drill: LimitDrill): Promise<string>;
  /** Completes the operation after a kill and a restart. By default nothing is needed. */
  resume?(drill: LimitDrill): Promise<unknown>;
}

async function deleteAll({ member, keys }: LimitDrill, prevKv = false): Promise<string> {
  const { deleted, prevKvs } = await member.admin.deleteRange({ ...ALL, prevKv }, WAIT_MS);
  assert.deepEqual([deleted, prevKvs.length], [keys, prevKv ? keys : 0]);
  return "deleted";
}

/** Resolves once the watch exists, to a promise of its first response. */
async function watchAll({ member, keys }: LimitDrill, prevKv: boolean): Promise<{ seen: Promise<string> }> {
  const stream = member.admin.watch();
  stream.on("error", () => undefined);
  const next = (): Promise<WatchResponse> => new Promise((resolve) => stream.once("data", resolve));
  stream.write(WatchRequest.create({ createRequest: WatchCreateRequest.create({ ...ALL, prevKv }) }));
  await next();
  const seen = next().then(({ events, canceled, cancelReason }) => {
    stream.cancel();
    if (canceled) assert.match(cancelReason, /exceed the member's free memory/);
    else assert.equal(events.length, keys);
    return canceled ? "cancelled" : "told";
  });
  return { seen };
}

/** A read may be refused, but only for the member's memory. */
async function servedOrRefused(read: Promise<unknown>): Promise<string> {
  try {
    await read;
    return "served";
  } catch (error) {
    const { message } = error as Error;
    // grpc-js's text for ENHANCE_YOUR_CALM. With much free memory, the budget for clients is exceeded first (ADR 0053).
    if (message.includes("Bandwidth exhausted or memory limit exceeded")) return "connection closed";
    assert.match(message, /the list does not fit into the member's free memory/);
    return "refused";
  }
}

async function listAll({ member, keys }: LimitDrill, order: Partial<RangeRequest> = {}): Promise<void> {
  const { kvs } = await member.admin.range({ ...ALL, ...order }, WAIT_MS);
  assert.equal(kvs.length, keys);
  if (order.sortTarget === SortTarget.MOD)
    assert.ok(kvs.every(({ modRevision }, i) => i === 0 || modRevision <= kvs[i - 1]!.modRevision));
}

/** Resolves once a watch from the first revision has received `events` events. */
function watchHistory({ member }: LimitDrill, events: number): Promise<void> {
  const stream = member.admin.watch();
  stream.write(WatchRequest.create({ createRequest: WatchCreateRequest.create({ ...ALL, startRevision: 1 }) }));
  let seen = 0;
  return new Promise<void>((resolve, reject) => {
    stream.on("error", reject);
    stream.on("data", (response: WatchResponse) => {
      seen += response.events.length;
      if (response.canceled || seen > events) reject(new Error(`${seen} events: ${response.cancelReason}`));
      else if (seen === events) resolve();
    });
  }).finally(() => stream.cancel());
}

export type OperationName =
  | "deletion"
  | "transaction"
  | "prev_kv"
  | "watchers"
  | "revocation"
  | "compaction"
  | "commit"
  | "replay"
  | "list"
  | "sorted"
  | "lists"
  | "history"
  | "election"
  | "lease_keys";

export const OPERATIONS: Readonly<Record<OperationName, Operation>> = {
  deletion: { run: (drill) => deleteAll(drill) },
  transaction: {
    async run({ member, keys }) {
      const deletion = (key: string, rangeEnd: string): RequestOp =>
        RequestOp.create({
          requestDeleteRange: DeleteRangeRequest.create({ key: utf8(key), rangeEnd: utf8(rangeEnd) }),
        });
      const success = [deletion("/k/8", "0"), putOf("marker"), deletion("/", "0")];
      const { responses } = await member.admin.txn({ success }, WAIT_MS);
      assert.equal(responses[0]!.responseDeleteRange!.deleted + responses[2]!.responseDeleteRange!.deleted, keys);
      return "deleted";
    },
  },
  prev_kv: {
    run: (drill) =>
      deleteAll(drill, true).catch(async (error: Error) => {
        if (!/nothing was written/.test(error.message)) throw error;
        assert.equal((await drill.state()).keys, drill.keys);
        return "refused";
      }),
  },
  watchers: {
    async run(drill) {
      const watches = [await watchAll(drill, false), await watchAll(drill, true)];
      await deleteAll(drill);
      const [plain, withPrev] = await Promise.all(watches.map(({ seen }) => seen));
      return `deleted; watch ${plain}, with prev_kv ${withPrev}`;
    },
  },
  commit: {
    before: (drill) => deleteAll(drill),
    // HashKV waits for the backend commit.
    run: ({ member }) => member.admin.hashKv(1).then(() => "committed"),
  },
  replay: { run: (drill) => deleteAll(drill), killsStart: true },
  list: { run: (drill) => listAll(drill).then(() => "served") },
  sorted: {
    async run(drill) {
      const sortedBy = (sortTarget: SortTarget): Promise<string> =>
        servedOrRefused(listAll(drill, { sortTarget, sortOrder: SortOrder.DESCEND }));
      return `by revision ${await sortedBy(SortTarget.MOD)}, by value ${await sortedBy(SortTarget.VALUE)}`;
    },
  },
  lists: {
    async run(drill) {
      const list = RequestOp.create({ requestRange: RangeRequest.create({ ...ALL, keysOnly: true }) });
      const outcome = await servedOrRefused(drill.member.admin.txn({ success: Array(128).fill(list) }, WAIT_MS));
      // The memory of the lists must be free again.
      return `${outcome}; then ${await deleteAll(drill)}`;
    },
  },
  history: { run: (drill) => watchHistory(drill, drill.keys).then(() => "served") },
  election: {
    async run({ member }) {
      const body = JSON.stringify({ name: btoa("/k") });
      const response = await fetch(`${member.url}/v3/election/leader`, { method: "POST", body });
      assert.match(await response.text(), /"create_revision":"2"/);
      return "served";
    },
  },
  lease_keys: {
    isLeased: true,
    run: ({ member, keys }) =>
      servedOrRefused(
        member.admin
          .unary(
            "/etcdserverpb.Lease/LeaseTimeToLive",
            LeaseTimeToLiveRequest,
            LeaseTimeToLiveResponse,
            { id: LEASE, keys: true },
            WAIT_MS,
          )
          .then((time) => assert.equal(time.keys.length, keys)),
      ),
  },
  revocation: {
    isLeased: true,
    async run({ member }) {
      const request = LeaseRevokeRequest.create({ id: LEASE });
      await member.admin.unary(
        "/etcdserverpb.Lease/LeaseRevoke",
        LeaseRevokeRequest,
        LeaseRevokeResponse,
        request,
        WAIT_MS,
      );
      return "revoked";
    },
  },
  compaction: {
    async before(drill) {
      await deleteAll(drill);
      // A compaction keeps the tombstones of its own revision.
      await drill.member.admin.txn({ success: [putOf("marker")] }, WAIT_MS);
    },
    async run(drill) {
      await drill.member.admin.compact({ revision: (await drill.state()).revision, physical: true }, WAIT_MS);
      return "compacted";
    },
    resume: (drill) => drill.until(async () => (await drill.metric("etcd_debugging_mvcc_db_compaction_last")) > 0),
  },
};

function putOf(key: string, lease = 0n): RequestOp {
  return RequestOp.create({ requestPut: PutRequest.create({ key: utf8(key), value: utf8("12345678"), lease }) });
}

export class LimitDrill {
  keys = 0;
  readonly member: ProcessMember;
  readonly #options: DrillOptions;
  readonly #cluster: ProcessCluster;
  readonly #sampling: NodeJS.Timeout;
  #peakBytes = 0;

  private constructor(options: DrillOptions, cluster: ProcessCluster, network: ContainerNetwork) {
    this.member = cluster.members[0]!;
    this.#options = options;
    this.#cluster = cluster;
    this.#sampling = setInterval(() => {
      this.#peakBytes = Math.max(this.#peakBytes, network.groups.at(-1)!.anonymousBytes());
    }, 20);
  }

  /** Fills a member, and keeps a copy of its directory. */
  static async start(options: DrillOptions): Promise<LimitDrill> {
    const network = new ContainerNetwork(options.megabytes);
    const cluster = await ProcessCluster.start(["ours"], {
      network,
      flags: FLAGS,
      ...(options.ours && { ours: options.ours }),
    });
    const drill = new LimitDrill(options, cluster, network);
    try {
      await drill.#fill();
      await cluster.stop(drill.member, "SIGTERM");
      cpSync(drill.member.dataDir, join(cluster.folder, "filled"), { recursive: true });
    } catch (error) {
      await drill.close();
      throw error;
    }
    return drill;
  }

  async #fill(): Promise<void> {
    const { megabytes, keys, isLeased } = this.#options;
    const { admin } = this.member;
    if (isLeased) await admin.leaseGrant({ id: LEASE, ttl: 1_000_000 });
    const dataBytes = ((0.6 - 1 / 8) * megabytes - 64) * 2 ** 20;
    const isFull = async (): Promise<boolean> =>
      keys === undefined ? (await this.metric("etcd_ts_memory_data_bytes")) >= dataBytes : this.keys >= keys;
    const nextPut = (): RequestOp => {
      const scattered = (Math.imul(this.keys++, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0");
      return putOf("/k/".padEnd(48, scattered), isLeased ? LEASE : 0n);
    };
    const txn = (): Promise<unknown> => admin.txn({ success: Array.from({ length: 125 }, nextPut) }, WAIT_MS);
    while (!(await isFull())) await Promise.all(Array.from({ length: 40 }, txn));
  }

  async metric(name: string, member: ProcessMember = this.member): Promise<number> {
    return metricValue(parseMetrics(await (await fetch(`${member.url}/metrics`)).text()), name) ?? 0;
  }

  /** Waits for the condition. Throws if a member exits unexpectedly. */
  async until(condition: () => Promise<boolean>): Promise<void> {
    for (const endMs = performance.now() + WAIT_MS; !(await condition().catch(() => false)); await pause(50)) {
      const ended = this.#cluster.members.find((member) => member.unexpectedEnd !== undefined);
      if (ended !== undefined) throw new Error(`${ended.name} ended with ${ended.unexpectedEnd}`);
      assert.ok(performance.now() < endMs, "the member is ready in time");
    }
  }

  async state({ admin }: ProcessMember = this.member): Promise<{ revision: number; keys: number }> {
    const { header, count } = await admin.range(
      { ...ALL, countOnly: true, serializable: admin !== this.member.admin },
      WAIT_MS,
    );
    return { revision: header!.revision, keys: count };
  }

  async #fingerprint(member: ProcessMember = this.member): Promise<object> {
    const request = HashKVRequest.create();
    const { hash, compactRevision } = await member.admin.unary(
      "/etcdserverpb.Maintenance/HashKV",
      HashKVRequest,
      HashKVResponse,
      request,
      WAIT_MS,
    );
    return { ...(await this.state(member)), hash, compactRevision };
  }

  async #spawn(): Promise<void> {
    this.#cluster.spawn(this.member, "existing");
    await this.until(async () => (await this.state()).revision > 0);
  }

  async #startFrom(copy: string): Promise<void> {
    await this.#cluster.stop(this.member, "SIGKILL");
    rmSync(this.member.dataDir, { recursive: true });
    cpSync(join(this.#cluster.folder, copy), this.member.dataDir, { recursive: true });
    // With its record, the member would know the copy and raise its revision by the clock.
    rmSync(join(this.member.dataDir, RECORD_PATH));
    await this.#spawn();
  }

  #takePeakMiB(): number {
    const peakMiB = Math.round(this.#peakBytes / 2 ** 20);
    this.#peakBytes = 0;
    return peakMiB;
  }

  async run(operation: Operation): Promise<DrillResult> {
    await this.#startFrom("filled");
    await operation.before?.(this);
    const before = await this.state();
    this.#takePeakMiB();
    const startMs = performance.now();
    const outcome = await operation.run(this);
    const runMs = performance.now() - startMs;
    // HashKV waits for the backend commit.
    await this.member.admin.hashKv(1).catch(() => undefined);
    const tookMs = performance.now() - startMs;
    const expected = await this.#fingerprint();
    const peakMiB = this.#takePeakMiB();

    for (let delayMs = runMs / 2; !(await this.#killDuring(operation, delayMs));) delayMs /= 4;
    this.#takePeakMiB();
    if (operation.killsStart) await this.#killReplay(runMs / 4);
    const seenByEtcd = this.#options.withEtcd ? await this.#takeOver() : undefined;
    await this.#spawn();
    const state = await this.state();
    if (seenByEtcd !== undefined) assert.deepEqual(seenByEtcd, state);
    if (operation.killsStart) assert.ok(state.revision > before.revision, "the start has replayed the request");
    // The kill may have come before the request was in the log.
    if (operation.resume !== undefined) await operation.resume(this);
    else if (state.revision === before.revision) await operation.run(this);
    assert.deepEqual(await this.#fingerprint(), expected);
    return { outcome, seconds: Math.round(tookMs / 100) / 10, peakMiB, restartPeakMiB: this.#takePeakMiB() };
  }

  /** False if the operation finished before the kill: the second run may be much faster than the first. */
  async #killDuring(operation: Operation, delayMs: number): Promise<boolean> {
    await this.#startFrom("filled");
    await operation.before?.(this);
    const ended = operation.run(this).catch(() => undefined);
    const hasEnded = await Promise.race([pause(delayMs, false), ended.then(() => true)]);
    await this.#cluster.stop(this.member, "SIGKILL");
    return !hasEnded;
  }

  /** Starts the member, and kills it while it applies its log. */
  async #killReplay(delayMs: number): Promise<void> {
    const starts = (): number => this.#cluster.log(this.member).split('"now serving peer/client/metrics"').length;
    const before = starts();
    this.#cluster.spawn(this.member, "existing");
    await this.until(async () => starts() > before);
    await pause(delayMs);
    const isReady = this.#cluster
      .log(this.member)
      .split('"now serving peer/client/metrics"')
      .at(-1)!
      .includes("ready to serve");
    await this.#cluster.stop(this.member, "SIGKILL");
    assert.ok(!isReady, "the kill comes before the end of the replay");
  }

  /** The state that real etcd, without a memory limit, reads from a copy of the stopped member's directory. */
  async #takeOver(): Promise<object> {
    const dataDir = join(this.#cluster.folder, "taken-over");
    cpSync(this.member.dataDir, dataDir, { recursive: true });
    const other = ProcessCluster.empty({ dataDirOf: () => dataDir });
    try {
      const etcd = await other.plan("real");
      other.spawn(etcd, "existing");
      await this.until(async () => (await etcd.admin.range({ key: ALL.key }, WAIT_MS)).count === 0);
      return await this.state(etcd);
    } finally {
      await other.close();
      rmSync(dataDir, { recursive: true });
    }
  }

  /**
   * A learner with all the data falls behind twice and installs the leader's snapshot: once undisturbed, and once with
   * a kill. The last step of a drill.
   */
  async installSnapshots(): Promise<DrillResult> {
    const cluster = this.#cluster;
    await this.#startFrom("filled");
    const learner = await cluster.plan("ours");
    const request = MemberAddRequest.create({ peerURLs: [learner.address.peerUrl], isLearner: true });
    await this.member.admin.unary("/etcdserverpb.Cluster/MemberAdd", MemberAddRequest, MemberAddResponse, request);
    const catchUp = async (): Promise<void> => {
      const { revision } = await this.state();
      await this.until(async () => (await this.state(learner)).revision === revision);
      // A learner refuses HashKV.
      assert.deepEqual(await this.state(learner), await this.state());
    };
    const installations = (): number => cluster.log(learner).split('"applying snapshot"').length;
    const fallBehind = async (): Promise<void> => {
      await cluster.stop(learner, "SIGTERM");
      // Restarts the leader, which retains log entries for a while after it has sent a snapshot.
      await cluster.stop(this.member, "SIGTERM");
      await this.#spawn();
      for (let i = 0; i < 250; i++)
        await this.member.admin.put({ key: utf8(`marker${i}`), value: EMPTY_BYTES }, WAIT_MS);
      const before = installations();
      cluster.spawn(learner, "existing");
      await this.until(async () => installations() > before);
    };
    cluster.spawn(learner, "existing");
    await catchUp();
    await fallBehind();
    this.#takePeakMiB();
    const startMs = performance.now();
    await catchUp();
    const tookMs = performance.now() - startMs;
    const peakMiB = this.#takePeakMiB();
    await fallBehind();
    await pause(tookMs / 2);
    await cluster.stop(learner, "SIGKILL");
    this.#takePeakMiB();
    cluster.spawn(learner, "existing");
    await catchUp();
    const outcome = cluster.log(learner).includes("restarts to install") ? "installed by a restart" : "installed";
    return { outcome, seconds: Math.round(tookMs / 100) / 10, peakMiB, restartPeakMiB: this.#takePeakMiB() };
  }

  async close(): Promise<void> {
    clearInterval(this.#sampling);
    await this.#cluster.close();
  }
}
