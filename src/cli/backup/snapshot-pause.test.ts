import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { scratchFolder } from "../../../test/support/scratch-folder.ts";
import { withPauseAfterFailures } from "./snapshot-pause.ts";

type Outcome = "saved" | "failed" | "killed" | "refused early";

/** The returned `attempt` runs one snapshot attempt, and resolves to the seconds that it waited beforehand. */
function setUp(t: TestContext) {
  const folder = scratchFolder(t);
  const { env } = process;
  const before = env.TMPDIR;
  env.TMPDIR = folder;
  t.after(() => {
    if (before === undefined) delete env.TMPDIR;
    else env.TMPDIR = before;
  });
  const clock = new SimulatedClock();
  const attempt = async (outcome: Outcome, endpoint = "a:2379"): Promise<number> => {
    const startMs = clock.now();
    let beganMs: number | undefined;
    withPauseAfterFailures(clock, [endpoint], async (begin) => {
      beganMs = clock.now();
      if (outcome !== "refused early") begin();
      if (outcome === "killed") await new Promise(() => undefined);
      if (outcome !== "saved") throw new Error(outcome);
    }).catch((error: Error) => assert.equal(error.message, outcome));
    await clock.runWhile(() => beganMs === undefined);
    await new Promise(setImmediate);
    return Math.round((beganMs! - startMs) / 1000);
  };
  return { clock, folder, attempt };
}

test("the backoff grows with each failed snapshot, even if the command was killed, and resets after a success", async (t) => {
  const { folder, attempt } = setUp(t);
  const waits: number[] = [];
  for (const outcome of ["failed", "killed", "killed", "failed", "failed", "saved", "saved"] as const)
    waits.push(await attempt(outcome));
  assert.deepEqual([waits, readdirSync(folder)], [[0, 2, 8, 30, 60, 60, 0], []]);
});

test("there is no backoff for another cluster, after a failure before the snapshot request, or once the pause has elapsed", async (t) => {
  const { clock, attempt } = setUp(t);
  assert.deepEqual([await attempt("refused early"), await attempt("failed"), await attempt("saved", "b")], [0, 0, 0]);
  await clock.run(2000);
  assert.equal(await attempt("saved"), 0);
});

test("a corrupt or unwritable failure count does not prevent a backup", async (t) => {
  const { folder, attempt } = setUp(t);
  await attempt("failed");
  writeFileSync(`${folder}/${readdirSync(folder)[0]}`, "null");
  assert.equal(await attempt("failed"), 0);
  process.env.TMPDIR = `${folder}/absent`;
  assert.deepEqual([await attempt("failed"), await attempt("saved")], [0, 0]);
});
