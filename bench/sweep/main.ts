/**
 * Looks for workloads in which etcd-ts is much slower than etcd. Runs both along several axes, and prints where etcd-ts
 * is worse by half or fails.
 *
 *     npm run bench -- sweep [AXIS or POINT]... [--works gets,watch] [--all] [--list] [--dist DIST] [--node PATH]
 *
 * The axes are clients, values, members, operations, watchers, connections, memory and disk; --list names their points
 * and works. --all prints every cell. The exit code is 1 if a cell is bad. Takes less than 20 minutes. Linux; memory
 * and disk need root and control groups of version 1. docs/reference/performance.md has the method.
 *
 * Programs: etcd sweepload
 */
import { rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { reasonOf } from "../../src/base/errors/failure-reason.ts";
import type { Kind } from "../../test/real/process-cluster.ts";
import { work as folder } from "../measured-server.ts";
import { POINTS } from "./axes.ts";
import { cellText, judge, needsRound, type Outcome, type Round } from "./judge.ts";
import type { Point } from "./point.ts";

/** No suspect is measured again after this time. */
const REPEAT_MS_MAX = 18 * 60_000;

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    works: { type: "string" },
    all: { type: "boolean", default: false },
    list: { type: "boolean", default: false },
    dist: { type: "string", default: "dist" },
    node: { type: "string", default: process.execPath },
  },
});
const ours = [options.node, join(resolve(options.dist), "cli/etcd.js")];

/** The rounds of each workload of a point. */
type Rounds = Map<string, Round[]>;

function chosenPoints(): Map<Point, Rounds> {
  const isUnder = ({ name }: Point, prefix: string): boolean => `${name}/`.startsWith(`${prefix}/`);
  const unknown = positionals.find((prefix) => !POINTS.some((point) => isUnder(point, prefix)));
  if (unknown !== undefined) throw new Error(`there is no axis or point "${unknown}"; --list names them`);
  const chosen = new Map<Point, Rounds>();
  for (const point of POINTS) {
    if (positionals.length > 0 && !positionals.some((prefix) => isUnder(point, prefix))) continue;
    const works = point.works.filter((work) => options.works?.split(",").includes(work) ?? true);
    if (works.length > 0) chosen.set(point, new Map(works.map((work) => [work, []])));
  }
  if (chosen.size === 0) throw new Error(`none of these points has the works "${options.works}"; --list names them`);
  return chosen;
}

const openWorks = (rounds: Rounds): string[] => [...rounds.keys()].filter((work) => needsRound(rounds.get(work)!));

async function measureRound(point: Point, rounds: Rounds): Promise<void> {
  const works = openWorks(rounds);
  if (process.stderr.isTTY) process.stderr.write(`${point.name}\x1b[K\r`);
  const measure = (kind: Kind): Promise<Map<string, Outcome>> =>
    point.measure({ kind, ours }, works).catch((error: unknown) => {
      const failure = `before the work: ${reasonOf(error).split("\n")[0]}`;
      return new Map(works.map((work) => [work, { failure }]));
    });
  const [etcd, own] = [await measure("real"), await measure("ours")];
  for (const work of works) rounds.get(work)!.push({ etcd: etcd.get(work)!, ours: own.get(work)! });
}

const totals = { cells: 0, bad: 0, withoutEtcd: 0, notRun: 0 };

function report(point: Point, rounds: Rounds): void {
  for (const [work, measured] of rounds) {
    for (const cell of judge(measured)) {
      totals.cells++;
      if (cell.verdict !== "fine") totals.bad++;
      else if (Number.isNaN(cell.etcdMs)) totals.withoutEtcd++;
      if (options.all || cell.verdict !== "fine")
        console.log(`${point.name.padEnd(31)} ${work.padEnd(10)} ${cellText(cell)}`);
    }
  }
}

/** Suspects are repeated after all other points, so that one disturbance of the machine does not hit two rounds. */
async function sweep(pending: Map<Point, Rounds>): Promise<void> {
  for (const point of pending.keys()) {
    const obstacle = point.obstacle?.();
    if (obstacle === undefined) continue;
    console.log(`${point.name.padEnd(31)} NOT RUN: ${obstacle}`);
    totals.notRun++;
    pending.delete(point);
  }
  for (let pass = 0; pending.size > 0; pass++) {
    for (const [point, rounds] of pending) {
      const hasTime = pass === 0 || performance.now() < REPEAT_MS_MAX;
      if (hasTime) await measureRound(point, rounds);
      if (hasTime && openWorks(rounds).length > 0) continue;
      report(point, rounds);
      pending.delete(point);
    }
  }
  const { cells, bad, withoutEtcd, notRun } = totals;
  const time = `${(performance.now() / 60_000).toFixed(1)} minutes`;
  console.log(
    `${cells} cells in ${time}: ${bad} bad, ${withoutEtcd} in which only etcd failed; ${notRun} points not run`,
  );
  process.exitCode = bad > 0 ? 1 : 0;
}

if (options.list) for (const [{ name }, rounds] of chosenPoints()) console.log(name.padEnd(31), ...rounds.keys());
else await sweep(chosenPoints());
rmSync(folder, { recursive: true, force: true });
