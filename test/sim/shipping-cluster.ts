/** A simulated cluster that ships backups to an in-memory store, with a record of its state at every revision. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { EMPTY_BYTES, latin1 } from "../../src/base/bytes.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { withClosing } from "../../src/base/io/closing.ts";
import { withTemporaryDirectory } from "../../src/base/io/node/temporary-directory.ts";
import { RangeRequest } from "../../src/base/proto/generated/rpc.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { ReplayedDatabase } from "../../src/etcd/member/bootstrap/replayed-database.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import type { Member } from "../../src/etcd/member/member.ts";
import { executeRange } from "../../src/etcd/state/kv/range.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import type { Store } from "../../src/etcd/state/mvcc/store.ts";
import type { BackupTuning } from "../../src/features/backup/backup-tuning.ts";
import { ContinuousBackup } from "../../src/features/backup/continuous-backup.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { type History, listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import type { ArchiveEncrypter } from "../../src/recovery/backup/archive/encryption.ts";
import type { RestoreTarget } from "../../src/recovery/backup/restore/restore-plan.ts";
import type { Reached, SnapshotOptions } from "../../src/recovery/backup/restore/snapshot-at.ts";
import { verifyHistory } from "../../src/recovery/backup/restore/verify.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { type Gate, MemoryStore } from "../recovery/memory-store.ts";
import { snapshotAt } from "../support/snapshot-at.ts";
import { checkBackup } from "./backup-check.ts";
import { SimulatedCluster } from "./cluster.ts";
import { DurabilityChecker } from "./durability-checker.ts";
import type { SimulatedNode } from "./node.ts";
import { put } from "./serving-cluster.ts";

const { environment } = processContext();

export interface ShippingOptions {
  readonly seed?: number;
  readonly members?: number;
  readonly config?: Partial<MemberConfig>;
  readonly tuning?: Partial<BackupTuning>;
  /** The contents of an existing archive. */
  readonly objects?: Map<string, Uint8Array>;
  /** Called at each start of a member. */
  readonly encrypterOf?: (name: string) => ArchiveEncrypter | undefined;
}

export class ShippingCluster {
  readonly cluster: SimulatedCluster;
  readonly objects: Map<string, Uint8Array>;
  /** A view of the archive without injected faults. */
  readonly archive: Archive;
  /** How long the cluster runs before each store operation of {@link restore}. */
  readDelayMs = 0;
  /** Runs before each of a member's store operations, and may throw or wait. */
  fault: ((node: SimulatedNode, ...operation: Parameters<Gate>) => Promise<void> | void) | undefined;
  readonly #backups: Map<SimulatedNode, ContinuousBackup> = new Map();
  readonly #states: Map<number, string> = new Map();

  constructor({ seed = 1, members = 1, config = {}, tuning = {}, objects = new Map(), encrypterOf }: ShippingOptions) {
    this.objects = objects;
    this.archive = new Archive(new MemoryStore(objects));
    this.cluster = new SimulatedCluster({
      seed,
      members,
      config,
      plant: ({ member }) => this.#attach(member, tuning, encrypterOf?.(member.config.name)),
    });
  }

  /** Resolves when the archive is restorable. */
  static async start(options: ShippingOptions = {}): Promise<ShippingCluster> {
    const shipping = new ShippingCluster(options);
    shipping.cluster.startAll();
    assert.ok(
      await shipping.cluster.runUntil(() => shipping.restorableMs > 0, 30_000),
      "the archive becomes restorable",
    );
    return shipping;
  }

  #attach(member: Member, tuning: Partial<BackupTuning>, encrypter: ArchiveEncrypter | undefined): void {
    const node = this.cluster.nodes.find(({ name }) => name === member.config.name)!;
    const store = new MemoryStore(this.objects, async (...operation) => {
      await sleep(member.clock, 1 + member.random.integer(10));
      await this.fault?.(node, ...operation);
    });
    const writer = new StoreWriter(store, encrypter);
    const [putSegment, beginBase] = [writer.putSegment.bind(writer), writer.beginBase.bind(writer)];
    writer.putSegment = (history, segment, entries) => {
      DurabilityChecker.of(member).check("a backup segment", segment.name);
      return putSegment(history, segment, entries);
    };
    writer.beginBase = (history, base) => {
      DurabilityChecker.of(member).check("a backup base", base);
      return beginBase(history, base);
    };
    const backup = new ContinuousBackup(member, node.disk, { writer, tuning });
    member.features.add(backup);
    this.#backups.set(node, backup);
    const notify = member.hub.notify.bind(member.hub);
    member.hub.notify = (events, revision) => {
      if (!this.#states.has(revision)) this.#states.set(revision, stateText(member.state.store));
      notify(events, revision);
    };
  }

  get shippers(): SimulatedNode[] {
    return this.cluster.alive.filter((node) => this.#backups.get(node)!.isShipping);
  }

  get restorableMs(): number {
    return Math.max(0, ...this.cluster.alive.map((node) => this.#backups.get(node)!.restorableMs));
  }

  get failingMs(): number {
    return Math.max(0, ...this.cluster.alive.map((node) => this.#backups.get(node)!.failingMs));
  }

  get revision(): number {
    return this.cluster.leader!.running!.member.state.store.revision;
  }

  logged(message: RegExp): number {
    return this.cluster.log.lines.filter((line) => message.test(line.message)).length;
  }

  /** Each put takes 50 ms. */
  async write(puts: number, valueBytes = 10): Promise<void> {
    const { cluster } = this;
    assert.ok(await cluster.runUntil(() => cluster.leader !== undefined, 10_000), "a leader is elected");
    for (let i = 0; i < puts; i++) await put(cluster, cluster.leader!, `key${i % 5}`, `${i}`.padEnd(valueBytes, "v"));
  }

  /** Verifies the archive with replay, which must find no problem, and returns all backup histories. */
  async verified(): Promise<readonly History[]> {
    const { histories } = await listArchive(this.archive);
    await withTemporaryDirectory(async (directory) => {
      for (const history of histories)
        for await (const problem of verifyHistory(environment, this.archive, history, {
          replayPath: `${directory}/db`,
        }))
          assert.fail(problem);
    });
    return histories;
  }

  /** Restores, checks the keys against the simulator's model, and passes the result to `inspect`. */
  restore(target: RestoreTarget, inspect?: (store: Store) => void, options?: SnapshotOptions): Promise<Reached> {
    return withTemporaryDirectory(async (directory) => {
      const path = `${directory}/db`;
      let running = Promise.resolve();
      const delayed = new MemoryStore(
        this.objects,
        () => (running = running.then(() => this.cluster.run(this.readDelayMs))),
      );
      const archive = this.readDelayMs === 0 ? this.archive : new Archive(delayed);
      const reached = await snapshotAt(environment, archive, target, path, options).finally(() => running);
      await this.cluster.await(checkBackup(this.cluster, await readFile(path)), 10_000, "the check");
      const database = await ReplayedDatabase.open(environment, path);
      await withClosing(database, async () => inspect?.(database.store));
      return reached;
    });
  }

  /** Keys, leases, users and roles equal those that the members had when they made this revision. */
  async assertExact(revision: number, history?: string): Promise<void> {
    await this.restore({ revision, history }, (store) => assert.equal(stateText(store), this.#states.get(revision)));
  }
}

function stateText(store: Store): string {
  const everything = RangeRequest.create({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) });
  const lines = [`${store.revision} ${store.compactRevision}`, ...executeRange(store, everything).kvs.map(latin1)];
  for (const bucket of [Bucket.Lease, Bucket.Auth, Bucket.AuthUsers, Bucket.AuthRoles])
    store.backend.scan(bucket, EMPTY_BYTES, undefined, (key, value) => void lines.push(latin1(key), latin1(value)));
  return lines.join("\n");
}

export function unreachable(): never {
  throw new Error("the store is unreachable");
}
