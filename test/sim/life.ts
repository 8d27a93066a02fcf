/** One run of a single member through the script of `script.ts`, from its start until the script ends or it crashes. */
import assert from "node:assert/strict";
import type { SimulatedClock } from "./clock.ts";
import type { SimulatedNode } from "./node.ts";
import { dumpState, runScript, type ScriptProgress, type Step } from "./script.ts";

/** The member reported a fatal error. */
export class MemberEndedError extends Error {
  constructor(cause: Error) {
    super(`the member ended: ${cause}`, { cause });
  }
}

/**
 * Starts the member and runs the rest of the script. If `from` is -1, the position is derived from the member's state.
 * Returns the index of the first request that it ran.
 */
export async function runLife(
  node: SimulatedNode,
  script: readonly Step[],
  options: {
    from: number;
    progress: ScriptProgress;
    isDead: () => boolean;
    world: SimulatedClock;
    states?: readonly string[];
  },
): Promise<number> {
  const { world, progress, isDead, states } = options;
  let from = options.from;
  let done = false;
  const life = async (): Promise<void> => {
    const running = await node.start();
    await running.member.ready;
    if (states !== undefined) {
      const state = dumpState(running);
      // Rejected requests leave the state unchanged, so any matching position will do.
      from = states.lastIndexOf(state);
      assert.notEqual(from, -1, `the state is one of the script: ${state.slice(0, 200)}`);
      assert.ok(from >= progress.answered, `state of request ${from} after ${progress.answered} were acknowledged`);
      assert.ok(states.indexOf(state) <= progress.proposed, "nothing is there that was not asked for");
      progress.answered = from;
      progress.proposed = from;
    }
    await runScript(running, script, { from, concurrent: 4, progress });
  };
  const outcome = life().then(() => {
    done = true;
  });
  let failure: unknown;
  outcome.catch((error: unknown) => {
    failure = error;
  });
  while (!done && !isDead() && failure === undefined) {
    if (node.end !== undefined) throw new MemberEndedError(node.end);
    if (!(await world.step()) && !isDead()) throw new Error("nothing happens any more");
    if (world.now() > 600_000) throw new Error("no progress in ten minutes");
  }
  if (failure !== undefined && !isDead()) throw failure;
  return from;
}
