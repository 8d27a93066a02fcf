/**
 * One simulated machine and one backup archive. An operator wipes, swaps and restores the machine's volumes, and its
 * clock may be wrong. Every write adds a unique key, so a state is identified by the set of writes that it contains.
 */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { latin1 } from "../../src/base/bytes.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { withTemporaryDirectory } from "../../src/base/io/node/temporary-directory.ts";
import { KeyValue } from "../../src/base/proto/generated/kv.ts";
import { RangeRequest } from "../../src/base/proto/generated/rpc.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { executeRange } from "../../src/etcd/state/kv/range.ts";
import { ContinuousBackup } from "../../src/features/backup/continuous-backup.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { choiceNote } from "../../src/recovery/backup/lineage/new-notes.ts";
import { newNoteName } from "../../src/recovery/backup/lineage/note.ts";
import { archiveBump } from "../../src/recovery/backup/restore/backup-source.ts";
import { planRestore, type RestorePlan, type RestoreTarget } from "../../src/recovery/backup/restore/restore-plan.ts";
import { restoreSnapshot } from "../../src/recovery/backup/restore/snapshot-source.ts";
import { type ArchiveWriter, StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { MemoryStore } from "../recovery/memory-store.ts";
import { snapshotAt } from "../support/snapshot-at.ts";
import { until } from "../support/until.ts";
import { SimulatedClock } from "./clock.ts";
import { CONFIG } from "./cluster.ts";
import type { SimulatedDisk } from "./disk.ts";
import { LogRing, SimulatedNode } from "./node.ts";
import { SeededRandom } from "./random.ts";
import { requestPut } from "./serving-cluster.ts";

export const RETENTION_MS = 20_000;
const TUNING = { intervalMs: 200, heartbeatMs: 2000, surveyMs: 1000, retentionCheckMs: 1000, baseMs: 4000 };
const { environment } = processContext();

export interface Write {
  readonly key: string;
  readonly history: string;
  readonly revision: number;
  /** The true time at which it was acknowledged. */
  readonly timeMs: number;
  readonly clockOffsetMs: number;
  /** The state after it. */
  readonly keys: readonly string[];
}

export interface Defeats {
  readonly writer?: (writer: ArchiveWriter) => Partial<ArchiveWriter>;
  readonly losesOrigin?: boolean;
}

export class LineageWorld {
  readonly world: SimulatedClock = new SimulatedClock();
  readonly random: SeededRandom;
  readonly log: LogRing = new LogRing();
  readonly objects: Map<string, Uint8Array> = new Map();
  readonly archive: Archive = new Archive(new MemoryStore(this.objects));
  readonly writes: Write[] = [];
  isStoreAway = false;
  #clockOffsetMs = 0;
  #running: { node: SimulatedNode; backup: ContinuousBackup } | undefined;
  readonly #defeats: Defeats;

  constructor(seed: number, defeats: Defeats = {}) {
    this.random = new SeededRandom(seed);
    this.#defeats = defeats;
  }

  get backup(): ContinuousBackup {
    return this.#running!.backup;
  }

  get keys(): string[] {
    const everything = RangeRequest.create({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) });
    const { kvs } = executeRange(this.#running!.node.running!.member.state.store, everything);
    return kvs.map((kv) => latin1(KeyValue.decode(kv).key));
  }

  logged(message: RegExp): number {
    return this.log.lines.filter((line) => message.test(line.message)).length;
  }

  #newNode(config: Partial<MemberConfig> = {}): SimulatedNode {
    return new SimulatedNode({
      name: "n1",
      world: this.world,
      log: this.log,
      random: this.random.fork(),
      diskLatencyMs: 1,
      clock: { wallOffsetMs: this.#clockOffsetMs },
      config: { ...CONFIG, backupRetentionMs: RETENTION_MS, ...config },
    });
  }

  setClock(offsetMs: number): void {
    this.#running?.node.process.jumpWall(offsetMs - this.#clockOffsetMs);
    this.#clockOffsetMs = offsetMs;
  }

  /** Starts the member with its usual flags, on a copy of the volume or on an empty one. */
  async start(volume?: SimulatedDisk, config?: Partial<MemberConfig>): Promise<void> {
    const node = this.#newNode(config);
    if (volume !== undefined) node.disk = volume.crash({ powerLoss: false, clock: node.process });
    node.onStart = ({ member }) => {
      const store = new MemoryStore(this.objects, async () => {
        await sleep(member.clock, 1 + member.random.integer(5));
        if (this.isStoreAway) throw new Error("the store is unreachable");
      });
      const writer = new StoreWriter(store);
      Object.assign(writer, this.#defeats.writer?.(new StoreWriter(store)));
      const backup = new ContinuousBackup(member, node.disk, { writer, tuning: TUNING });
      member.features.add(backup);
      this.#running = { node, backup };
    };
    // A forced start imports a module, which takes real time.
    if (config?.forceNewCluster === true) await import("../../src/etcd/member/bootstrap/force-new-cluster.ts");
    const starting = node.start();
    if (config?.forceNewCluster === true)
      await until(() => this.world.run(20).then(() => node.alive), "the start", Infinity);
    const { member } = await this.world.runUntil(starting);
    await this.world.runUntil(member.ready);
    await this.world.run(1500);
  }

  async write(): Promise<Write> {
    const { node, backup } = this.#running!;
    const key = `w${String(this.writes.length).padStart(4, "0")}`;
    await this.world.runUntil(requestPut(node, key));
    const write = {
      key,
      history: backup.lineage.history ?? "",
      revision: node.running!.member.state.store.revision,
      timeMs: this.world.wallNow(),
      clockOffsetMs: this.#clockOffsetMs,
      keys: this.keys,
    };
    this.writes.push(write);
    await this.world.run(500);
    return write;
  }

  /** Stops the member once its backup is fully shipped, and returns its volume. */
  async stop(): Promise<SimulatedDisk> {
    const { node } = this.#running!;
    await this.world.run(1500);
    await this.world.runUntil(node.stop());
    this.#running = undefined;
    return node.disk;
  }

  plan(target: RestoreTarget = {}): Promise<RestorePlan> {
    return planRestore(this.archive, target);
  }

  /** A volume as `etcdutl backup restore` writes it. */
  async restore(target: RestoreTarget = {}): Promise<SimulatedDisk> {
    const plan = await this.plan(target);
    const revisionBump = this.random.chance(0.5) ? archiveBump(plan) : 0;
    const bytes = await withTemporaryDirectory(async (directory) => {
      await snapshotAt(environment, this.archive, target, `${directory}/db`, { revisionBump });
      return await readFile(`${directory}/db`);
    });
    const { disk, process, logger, peerUrls } = this.#newNode();
    const write = async (): Promise<void> => {
      const file = await disk.open("backup.db", "create");
      await file.writev([bytes], 0);
      await file.close();
      await restoreSnapshot(
        { fileSystem: disk, clock: process, logger, resolve: () => Promise.resolve("10.0.0.1") },
        {
          ...{ snapshotPath: "backup.db", name: "n1", dataDir: "data", walDir: "", peerURLs: peerUrls },
          ...{ initialCluster: `n1=${peerUrls.join()}`, initialClusterToken: `${plan.history.id} ${plan.point.index}` },
          revisionBump: 0,
        },
        { origin: (addresses) => (this.#defeats.losesOrigin === true ? undefined : { ...plan.origin, addresses }) },
      );
    };
    await this.world.runUntil(write());
    return disk;
  }

  /** `etcdutl backup choose`. */
  async choose(history: string): Promise<void> {
    const note = choiceNote((await listArchive(this.archive)).lineage, history);
    await new StoreWriter(this.archive.store).putNote(history, newNoteName(note, this.random), note);
  }

  /** Asserts that every write within the retention window, by the true time, can be restored. */
  async assertWindow(): Promise<void> {
    const { histories } = await listArchive(this.archive);
    for (const { key, history, revision, timeMs } of this.writes) {
      if (history === "" || timeMs < this.world.wallNow() - RETENTION_MS) continue;
      const periods = histories.find(({ id }) => id === history)?.periods ?? [];
      assert.ok(
        periods.some(({ from, to }) => from.revision <= revision && revision <= to.revision),
        `retention removed ${key}, which is inside the window`,
      );
    }
  }
}
