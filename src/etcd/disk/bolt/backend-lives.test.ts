/**
 * Tests successive runs on one database that stop at any point, by a kill or a power loss: in commits, in
 * defragmentations, and on a full disk.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../../test/sim/disk.ts";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { EMPTY_BYTES, utf8, utf8Text } from "../../../base/bytes.ts";
import { sleep } from "../../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { type BackendReader, Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import { checkBoltFile } from "./checker.ts";

const BATCH = utf8("batch");

/** Maps each key to the length and the first byte of its value. */
type Content = ReadonlyMap<string, string>;

function contentOf(reader: Pick<BackendReader, "scan">): Content {
  const content = new Map<string, string>();
  reader.scan(Bucket.Key, EMPTY_BYTES, undefined, (k, v) => void content.set(utf8Text(k), `${v.length} ${v[0]}`));
  return content;
}

function batchOf(reader: Pick<BackendReader, "get">): number {
  const batch = reader.get(Bucket.Meta, BATCH);
  return batch === undefined ? 0 : Number(utf8Text(batch));
}

class Lives {
  readonly #seed: number;
  readonly #random: SeededRandom;
  readonly #clock = new SimulatedClock();
  #disk: SimulatedDisk;
  /** The database contents after each batch. */
  readonly #contents: Content[] = [new Map()];
  /** The last batch that is known to be durable. */
  #durable = 0;

  constructor(seed: number) {
    this.#seed = seed;
    this.#random = new SeededRandom(seed);
    this.#disk = new SimulatedDisk({ clock: this.#clock, random: this.#random });
  }

  async run(lives: number): Promise<void> {
    await this.#clock.runUntil(this.#disk.makeDirectory("data").then(() => this.#disk.syncDirectory("/")));
    for (let life = 0; life < lives; life++) {
      const death = this.#disk.operations + this.#random.integer(this.#random.chance(0.2) ? 40 : 500);
      let failure: unknown;
      this.#live(this.#disk).catch((error: unknown) => {
        failure = error;
      });
      while (failure === undefined && this.#disk.operations < death) await this.#clock.step();
      if (failure !== undefined) throw new Error(`seed ${this.#seed}, life ${life}`, { cause: failure });
      this.#disk = this.#disk.crash({ powerLoss: this.#random.chance(0.6) });
      this.#disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    }
  }

  async #live(disk: SimulatedDisk): Promise<void> {
    const random = this.#random;
    const clock = this.#clock;
    const environment = { fileSystem: disk, clock, logger: SILENT_LOGGER, path: "data/db" };
    const cacheBytes = random.chance(0.5) ? 0 : 1 << 20;
    const backend = await BoltBackend.open({ ...environment, batchIntervalMs: 20, pageSize: 1024, cacheBytes });
    const found = batchOf(backend);
    assert.ok(found >= this.#durable && found < this.#contents.length, `batch ${found}, ${this.#durable} was durable`);
    assert.deepEqual(contentOf(backend), this.#contents[found]);
    assert.deepEqual((await checkBoltFile(backend.file.file, clock, backend.file.freePages)).problems, []);
    this.#contents.length = found + 1;
    while (disk === this.#disk) {
      const batch = this.#write(backend);
      const durable = (): void => {
        if (disk === this.#disk) this.#durable = Math.max(this.#durable, batch);
      };
      // On a full disk these calls fail, and their writes are committed later.
      if (random.chance(0.3)) backend.commit().then(durable, () => undefined);
      if (random.chance(0.1)) backend.defragment().catch(() => undefined);
      if (random.chance(0.05)) disk.capacityBytes = disk.usedBytes + random.integer(30_000);
      if (random.chance(0.1)) disk.capacityBytes = Number.MAX_SAFE_INTEGER;
      if (random.chance(0.5)) await sleep(clock, random.integer(15));
    }
  }

  #write(backend: BoltBackend): number {
    const random = this.#random;
    const content = new Map(this.#contents.at(-1));
    for (let changes = random.integer(random.chance(0.1) ? 300 : 12); changes >= 0; changes--) {
      const key = `k${random.integer(400)}`;
      if (random.chance(0.4)) {
        content.delete(key);
        backend.delete(Bucket.Key, utf8(key));
      } else {
        const value = new Uint8Array(1 + random.integer(random.chance(0.05) ? 9000 : 200)).fill(random.integer(256));
        content.set(key, `${value.length} ${value[0]}`);
        backend.put(Bucket.Key, utf8(key), value);
      }
    }
    const batch = this.#contents.push(content) - 1;
    backend.put(Bucket.Meta, BATCH, utf8(String(batch)));
    backend.endBatch();
    return batch;
  }
}

test("wherever a run stops, the next finds the state after some batch, and no durable batch is lost", async () => {
  const first = Number(process.env.SEED ?? 1);
  for (let seed = first; seed < first + Number(process.env.RUNS ?? 4); seed++) await new Lives(seed).run(8);
});
