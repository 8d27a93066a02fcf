/**
 * An operator repeatedly wipes, unmounts and remounts volumes, moves the clock both ways, and restores. Every restore
 * must give the end of the true lineage, or refuse. `SEED=N` replays one run, and `SEEDS=N` makes that many.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ToolError } from "../../src/base/errors/tool-error.ts";
import { HistoryChoiceError } from "../../src/recovery/backup/restore/history-choice.ts";
import type { SimulatedDisk } from "./disk.ts";
import { type Defeats, LineageWorld } from "./lineage-world.ts";

const FIRST_SEED = Number(process.env.SEED ?? 1);
const SEEDS = Number(process.env.SEEDS ?? (process.env.SEED === undefined ? 4 : 1));
const STEPS = 16;
const HOUR_MS = 3_600_000;
const CLOCKS_MS = [0, 0, 0, HOUR_MS, -HOUR_MS, 720 * HOUR_MS, -720 * HOUR_MS, 8760 * HOUR_MS];

/** The reference model, which uses no backup histories, clocks or archive. */
class Operator {
  readonly counts = { restores: 0, refusals: 0, moments: 0 };
  readonly #world: LineageWorld;
  readonly #shelf: SimulatedDisk[] = [];
  /** The state that was last written to or chosen. */
  #newest: readonly string[] = [];
  /** The writes that the operator has not discarded. */
  #wanted = new Set<string>();
  /** Only one lineage has run since the last choice, so no restore may refuse or warn. */
  #isPlain = true;

  constructor(world: LineageWorld) {
    this.#world = world;
  }

  async run(): Promise<void> {
    const world = this.#world;
    await world.start();
    for (let step = 0; step < STEPS; step++) {
      await this.#work();
      const volume = await world.stop();
      await world.assertWindow();
      await this.#checkMoment();
      if (world.random.chance(0.4)) this.#moveClock();
      await this.#next(volume);
    }
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#world.random.integer(Math.max(1, items.length))]!;
  }

  #moveClock(): void {
    this.#world.setClock(this.#pick(CLOCKS_MS));
  }

  async #work(): Promise<void> {
    const world = this.#world;
    for (let i = world.random.integer(8); i > 0; i--) {
      if (world.random.chance(0.15)) this.#moveClock();
      const { key, keys } = await world.write();
      this.#wanted.add(key);
      this.#newest = keys;
      await world.world.run(world.random.chance(0.2) ? 6000 : 0);
    }
  }

  async #next(volume: SimulatedDisk): Promise<void> {
    const world = this.#world;
    const actions = ["restart", "wipe", "return", "return", "restore", "restore", "rewind", "drill"];
    const action = !this.#isPlain && world.random.chance(0.5) ? "restore" : this.#pick(actions);
    // The last volume that was set aside can resume its history. An older copy cannot.
    const old = world.random.chance(0.6) ? this.#shelf.at(-1) : this.#pick(this.#shelf);
    this.#shelf.push(volume);
    if (action === "restore") return await this.#restore();
    if (action === "rewind" && (await this.#rewind())) return;
    // A restore whose volume is started only later, if at all.
    if (action === "drill") await world.restore().then((restored) => this.#shelf.push(restored), requireRefusal);
    if (action === "wipe" || action === "return") {
      this.#isPlain = false;
      return await this.#startWithOutage(action === "wipe" ? undefined : old);
    }
    await this.#startWithOutage(volume);
  }

  async #startWithOutage(volume: SimulatedDisk | undefined): Promise<void> {
    const world = this.#world;
    world.isStoreAway = world.random.chance(0.2);
    await world.start(volume);
    world.isStoreAway = false;
    await world.world.run(1000);
  }

  async #restore(): Promise<void> {
    const world = this.#world;
    const plan = await world.plan().catch(requireRefusal);
    if (plan instanceof HistoryChoiceError) {
      assert.ok(!this.#isPlain, `a restore refuses although only one line has run: ${plan.message}`);
      this.counts.refusals++;
      const history = this.#pick(plan.candidates).id;
      const isRecorded = world.random.chance(0.5);
      if (isRecorded) await world.choose(history);
      return await this.#accept(await world.restore(isRecorded ? {} : { history }));
    }
    this.counts.restores++;
    if (this.#isPlain) assert.deepEqual(plan.warnings, [], "a restore doubts the only line");
    const expected = this.#newest;
    const wanted = [...this.#wanted];
    await this.#accept(await world.restore());
    assert.deepEqual(this.#newest, expected, "a restore gives the wrong data");
    assert.deepEqual(
      wanted.filter((key) => !expected.includes(key)),
      [],
      "a restore gives the wrong data: it hides writes of another line",
    );
  }

  async #rewind(): Promise<boolean> {
    const world = this.#world;
    const write = this.#pick(world.writes.slice(-4));
    if (write === undefined || write.timeMs < world.world.wallNow() - 10_000) return false;
    await this.#accept(await world.restore({ history: write.history, revision: write.revision }));
    assert.deepEqual(this.#newest, write.keys);
    return true;
  }

  async #accept(volume: SimulatedDisk): Promise<void> {
    await this.#world.start(volume);
    this.#newest = this.#world.keys;
    this.#wanted = new Set(this.#newest);
    this.#isPlain = true;
    assert.deepEqual(this.#world.backup.lineage.rivals, [], "a restored member reports a rival");
  }

  /** A time at which the clock was right gives the state of that time, a warning or a refusal. */
  async #checkMoment(): Promise<void> {
    const world = this.#world;
    for (const write of world.writes.slice(-6).filter(({ clockOffsetMs }) => clockOffsetMs === 0)) {
      const plan = await world.plan({ timeMs: write.timeMs + 100 }).catch((error: unknown) => {
        assert.ok(error instanceof ToolError, error as Error);
      });
      if (plan === undefined || plan.warnings.length > 0) continue;
      this.counts.moments++;
      assert.deepEqual([plan.history.id, plan.point.revision], [write.history, write.revision], "a time is misread");
    }
  }
}

function requireRefusal(error: unknown): HistoryChoiceError {
  if (error instanceof HistoryChoiceError) return error;
  throw error;
}

test("every restore returns the end of the true lineage or refuses, and retention keeps the window", async (t) => {
  const totals = { restores: 0, refusals: 0, moments: 0, expiries: 0 };
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const world = new LineageWorld(seed);
    const operator = new Operator(world);
    await operator.run().catch((error: unknown) => {
      t.diagnostic(`replay with SEED=${seed}`);
      throw error;
    });
    const counts = { ...operator.counts, expiries: world.logged(/removed expired/) };
    for (const name of Object.keys(totals) as (keyof typeof totals)[]) totals[name] += counts[name];
  }
  t.diagnostic(JSON.stringify(totals));
  if (SEEDS > 1) for (const [name, count] of Object.entries(totals)) assert.ok(count > 0, `the runs had no ${name}`);
});

const FAR_END = { index: 2 ** 50, timeMs: 0, revision: 2 ** 50 };
const DEFEATS: Record<string, [Defeats, RegExp]> = {
  "histories record their origin": [
    { writer: () => ({ putNote: () => Promise.resolve() }) },
    /wrong data|doubts|rival/,
  ],
  "a claim lapses when the old line goes on": [
    {
      writer: (real) => ({
        putNote: (history, name, note) =>
          real.putNote(history, name, { ...note, claims: note.claims.map((claim) => ({ ...claim, end: FAR_END })) }),
      }),
    },
    /wrong data/,
  ],
  "a restore records its parent": [{ losesOrigin: true }, /wrong data|doubts|rival/],
  "retention needs running time": [
    { writer: (real) => ({ expire: (history, cutoffMs) => real.expire(history, cutoffMs) }) },
    /inside the window/,
  ],
};

for (const [rule, [defeats, violation]] of Object.entries(DEFEATS))
  test(`the simulation fails without the rule that ${rule}`, {
    skip: SEEDS === 1 && "one seed is replayed",
  }, async () => {
    await assert.rejects(async () => {
      for (let seed = 1; seed <= 30; seed++) await new Operator(new LineageWorld(seed, defeats)).run();
    }, violation);
  });
