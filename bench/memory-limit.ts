/**
 * Peak memory of the heaviest requests on a member whose data fills 60% of its container. Each request is also run with
 * a kill halfway through.
 *
 *   npm run bench -- memory-limit [--megabytes 512] [--keys N] [--only deletion,snapshot] [--without-etcd]
 *                                 [--ours DIST]
 *
 * Prints the most anonymous memory during each request and during the start after the kill. Fails if a member is killed
 * by the kernel, ends with other data than without the kill, or differs from what real etcd makes of the same
 * directory. Needs root, and control groups of version 1.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { LimitDrill, OPERATIONS, type OperationName } from "../test/etcd/memory/limit-drill.ts";

const STEPS = [...(Object.keys(OPERATIONS) as OperationName[]), "snapshot"] as const;

const { values: options } = parseArgs({
  options: {
    megabytes: { type: "string", default: "512" },
    keys: { type: "string" },
    only: { type: "string", default: STEPS.join(",") },
    "without-etcd": { type: "boolean", default: false },
    ours: { type: "string", default: "dist" },
  },
});

function wholeNumber(name: "megabytes" | "keys"): number {
  const text = options[name] ?? "";
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${name} must be a whole number above 0, not "${text}"`);
  return Number(text);
}

const chosen = options.only.split(",");
for (const name of chosen)
  if (!STEPS.some((step) => step === name)) throw new Error(`--only takes ${STEPS.join(", ")}, not "${name}"`);

console.log("| request | keys | outcome | s | peak, MiB | peak after a kill, MiB |");
for (const isLeased of [false, true]) {
  const steps = STEPS.filter(
    (step) => chosen.includes(step) && (step !== "snapshot" && OPERATIONS[step].isLeased === true) === isLeased,
  );
  if (steps.length === 0) continue;
  const drill = await LimitDrill.start({
    megabytes: wholeNumber("megabytes"),
    keys: options.keys === undefined ? undefined : wholeNumber("keys"),
    isLeased,
    withEtcd: !options["without-etcd"],
    ours: [process.execPath, join(options.ours, "cli/etcd.js")],
  });
  try {
    for (const step of steps) {
      const result = step === "snapshot" ? await drill.installSnapshots() : await drill.run(OPERATIONS[step]);
      const { outcome, seconds, peakMiB, restartPeakMiB } = result;
      console.log(`| ${[step, drill.keys, outcome, seconds, peakMiB, restartPeakMiB].join(" | ")} |`);
    }
  } finally {
    await drill.close();
  }
}
