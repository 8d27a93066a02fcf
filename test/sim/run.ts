/**
 * The simulation's command-line program. It runs many seeds for a given time.
 *
 *     npm run sim -- --seed 1 --hours 0.01 --members 3
 *     npm run sim -- --liveness --minutes 60 --keep-going
 *
 * `--hours` are simulated hours; `--minutes` of real time replace them. `--seed` is the first seed, `--members` a
 * number or "mixed" (default: one to five). `--liveness` heals only a majority (`liveness/liveness.ts`). `--once` runs
 * that seed alone and prints more. A failure prints its seed and sets the exit code 1. It ends the program, unless
 * `--keep-going` is set.
 */
import { parseArgs } from "node:util";
import { runLiveness } from "./liveness/liveness.ts";
import { mixedMembers, runScenario, SimulationFailure } from "./scenario.ts";

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    hours: { type: "string", default: "0.1" },
    minutes: { type: "string" },
    members: { type: "string", default: "mixed" },
    liveness: { type: "boolean", default: false },
    once: { type: "boolean", default: false },
    "keep-going": { type: "boolean", default: false },
  },
});

const PHASE_MS = 20_000;
const first = numberOf("seed");
const started = performance.now();
let simulatedMs = 0;
let seeds = 0;
const total = new Map<string, number>();
const failed: number[] = [];

for (let seed = first; seeds === 0 || !isOver(); seed++) {
  const members = values.members === "mixed" ? mixedMembers(seed) : numberOf("members");
  seeds++;
  try {
    const result = await (values.liveness
      ? runLiveness({ seed, members })
      : runScenario({ seed, members, durationMs: PHASE_MS }));
    simulatedMs += result.simulatedMs;
    for (const [key, value] of Object.entries(result))
      if (typeof value === "number" && key !== "seed" && key !== "simulatedMs")
        total.set(key, (total.get(key) ?? 0) + value);
    if (values.once) console.log(result);
  } catch (error) {
    if (!(error instanceof SimulationFailure)) throw error;
    simulatedMs += error.atMs;
    failed.push(seed);
    process.exitCode = 1;
    const mode = values.liveness ? "--liveness " : "";
    console.error(`FAILED ${error.message}`);
    console.error(`replay: npm run sim -- ${mode}--once --seed ${seed} --members ${members}`);
  }
  if (seeds % 20 === 0) console.log(summary());
}
console.log(summary());
if (failed.length > 0) console.error(`failed seeds: ${failed.join(" ")}`);

function numberOf(flag: "seed" | "hours" | "minutes" | "members"): number {
  const number = Number(values[flag]);
  if (!Number.isFinite(number)) throw new Error(`--${flag} must be a number, not "${values[flag]}"`);
  return number;
}

function isOver(): boolean {
  if (values.once || (failed.length > 0 && !values["keep-going"])) return true;
  if (values.minutes === undefined) return simulatedMs >= numberOf("hours") * 3_600_000;
  return performance.now() - started >= numberOf("minutes") * 60_000;
}

function summary(): string {
  const seconds = (performance.now() - started) / 1000;
  const cpu = process.cpuUsage();
  const cpuSeconds = (cpu.user + cpu.system) / 1e6;
  const counts = [...total, ["failed", failed.length]].map(([key, value]) => `${key} ${value}`);
  return `${seeds} seeds from ${first}: ${(simulatedMs / 1000).toFixed(0)} simulated seconds in ${seconds.toFixed(1)} s (${perSecond(seconds)} per second, ${perSecond(cpuSeconds)} per second of CPU); ${counts.join(", ")}`;
}

function perSecond(seconds: number): string {
  return (simulatedMs / 1000 / seconds).toFixed(1);
}
