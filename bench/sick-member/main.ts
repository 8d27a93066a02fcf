/**
 * Slow and failed requests while one member is sick, beside etcd.
 *
 *   npm run bench -- sick-member [ROW...] [--server both] [--seconds 20] [--warm-up-seconds N] [--in-turn]
 *                                [--node PATH] [--dist DIST] [--logs FOLDER]
 *
 * Rows in which the leader is sick: kill, vanish, disk, disk-1, cpu, loss, link, frozen, flapping, five, own-stall.
 * A follower is sick: follower-disk, follower-cpu, own-disk.
 * Controls: healthy, all-slow, all-far, all-overloaded, all-one-disk.
 *
 * --server takes a list of etcd, ours, both, mixed (one healthy follower is etcd) and mixed-sick (the sick member is
 * etcd). Their clusters run side by side, unless --in-turn is given.
 *
 * Two kinds of Go client each send 200 requests a second, half puts and half linearizable gets, with a deadline of
 * 10 s. Pinned clients each use one healthy member, and the spread client lists all members. The count begins one
 * second before the fault, which lasts until the last request has ended. A cell has the requests that took over 100 ms
 * or failed, and in brackets those that failed. The warm-up before the count takes 3 s, and 30 s in cpu and
 * follower-cpu.
 *
 * The exit code is 3 if a put is lost or applied twice, a get is stale, or a member exits. It is 1 if etcd-ts changes
 * its leader or refuses a call in a control row. Needs root and control groups of version 1.
 *
 * Programs: etcd sickload namespaces iptables
 */
import { cpSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { utf8 } from "../../src/base/bytes.ts";
import type { Kind, ProcessMember } from "../../test/real/process-cluster.ts";
import { eventually } from "../../test/real/reference.ts";
import { SickCluster } from "../../test/real/sick-cluster.ts";
import { recordFigures } from "../figures.ts";
import { startLoad } from "./load.ts";
import { type Call, detailsOf, outcomeOf, type Traffic, violationsOf } from "./outcome.ts";
import { ROWS, type Roles, type Row } from "./rows.ts";
import { eventTable, figuresOf, slowTable } from "./tables.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    server: { type: "string", default: "both" },
    seconds: { type: "string", default: "20" },
    "warm-up-seconds": { type: "string" },
    "in-turn": { type: "boolean", default: false },
    node: { type: "string", default: process.execPath },
    dist: { type: "string", default: "dist" },
    logs: { type: "string" },
  },
});
const RATE = 200;
const HEALTHY_SECONDS = 1;
const SERVERS = ["etcd", "ours", "mixed", "mixed-sick"] as const;
type Server = (typeof SERVERS)[number];
const seconds = Number(options.seconds);
const warmUpSecondsOf = (row: Row): number => Number(options["warm-up-seconds"] ?? row.warmUpSeconds ?? 3);

interface Trial {
  readonly server: Server;
  readonly cluster: SickCluster;
}

async function start(row: Row, { server, cluster }: Trial): Promise<Roles> {
  const { processes } = cluster;
  const sickAt = row.sick === "follower" ? 1 : 0;
  const size = row.members ?? 3;
  const stockAt = server === "mixed" ? size - 1 : server === "mixed-sick" ? sickAt : undefined;
  const kinds = Array.from({ length: size }, (_, at): Kind => (server === "etcd" || at === stockAt ? "real" : "ours"));
  await cluster.start(kinds);
  if (stockAt !== undefined) await processes.moveLeader(processes.members[0]!);
  const leader = await processes.ready();
  const sick = row.sick === "follower" ? processes.members.find((member) => member !== leader)! : leader;
  return { sick, others: processes.members.filter((member) => member !== sick) };
}

async function sendThroughFault(row: Row, cluster: SickCluster, roles: Roles): Promise<Traffic> {
  const warmUpSeconds = warmUpSecondsOf(row);
  const ended = await startLoad(cluster, {
    pinned: row.pinsSick ? [roles.sick] : roles.others,
    rate: RATE * (row.load ?? 1),
    seconds: warmUpSeconds + HEALTHY_SECONDS + seconds,
  });
  await sleep(1000 * (warmUpSeconds + HEALTHY_SECONDS));
  let isSick = false;
  const toggle = (): void => {
    isSick = !isSick;
    if (isSick) row.begin?.(cluster, roles);
    else cluster.heal();
  };
  toggle();
  const timer = row.alternatesMs === undefined ? undefined : setInterval(toggle, row.alternatesMs);
  return await ended().finally(() => clearInterval(timer));
}

async function violationsAt(member: ProcessMember, calls: readonly Call[]): Promise<string[]> {
  const range = { key: utf8("put/"), rangeEnd: utf8("put0"), keysOnly: true };
  const { kvs } = await eventually(`${member.name} serves again`, () => member.admin.range(range, 2000), 60_000);
  const versions = new Map(kvs.map(({ key, version }) => [Buffer.from(key).toString(), version]));
  return violationsOf(calls, versions).map((text) => `${member.name}: ${text}`);
}

/** Prints the details, and resolves to the figures. */
async function judge(name: string, { server, cluster }: Trial, all: Traffic): Promise<Record<string, number>> {
  const { members, running } = cluster.processes;
  const calls = all.calls.filter(({ atMs }) => atMs >= 1000 * warmUpSecondsOf(ROWS[name]!));
  const statuses = await Promise.all(running.map((member) => cluster.processes.status(member, 10_000)));
  const finalTerms = statuses.flatMap((status) => status?.raftTerm ?? []);
  const outcome = outcomeOf({ ...all, calls }, finalTerms);
  const violations = [
    ...members.flatMap(({ name, unexpectedEnd }) => (unexpectedEnd ? [`${name} exited with ${unexpectedEnd}`] : [])),
    ...(await Promise.all(running.map((member) => violationsAt(member, all.calls)))).flat(),
  ];
  if (violations.length > 0) process.exitCode = 3;
  if (server !== "etcd" && ROWS[name]!.sick === "nobody" && outcome.leaderChanges + outcome.refused > 0) {
    violations.push(`${outcome.leaderChanges} leader changes and ${outcome.refused} refused calls`);
    process.exitCode ??= 1;
  }
  for (const line of [...detailsOf(calls), ...violations.map((text) => `WRONG: ${text}`)]) console.log(`    ${line}`);
  return figuresOf(name, outcome);
}

/** The clusters go through each phase together, so that the start or the check of one never slows another. */
async function measure(name: string, servers: readonly Server[]): Promise<Record<string, number>[]> {
  const row = ROWS[name]!;
  const ours = [options.node, resolve(options.dist, "cli/etcd.js")];
  const trials = servers.map((server) => ({ server, cluster: new SickCluster({ ...row, ours }) }));
  try {
    const roles = await Promise.all(trials.map((trial) => start(row, trial)));
    const traffic = await Promise.all(trials.map(({ cluster }, at) => sendThroughFault(row, cluster, roles[at]!)));
    for (const { cluster } of trials) cluster.heal();
    const figures = [];
    for (const [at, trial] of trials.entries()) {
      console.log(`  ${trial.server}${row.sick === "nobody" ? "" : `, ${roles[at]!.sick.name} is sick`}`);
      figures.push(await judge(name, trial, traffic[at]!));
    }
    return figures;
  } finally {
    for (const { server, cluster } of trials) {
      if (options.logs !== undefined)
        cpSync(cluster.processes.folder, join(options.logs, `${name}-${server}`), { recursive: true });
      await cluster.close();
    }
  }
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

const rows = positionals.length > 0 ? positionals : Object.keys(ROWS);
const named = options.server.split(",").flatMap((name) => (name === "both" ? ["etcd", "ours"] : [name]));
const servers = SERVERS.filter((server) => named.includes(server));
if (rows.some((name) => !Object.hasOwn(ROWS, name))) refuse(`the rows are ${Object.keys(ROWS).join(", ")}`);
if (servers.length < new Set(named).size) refuse(`--server takes both, ${SERVERS.join(", ")}`);
if (!(seconds > 0 && Number(options["warm-up-seconds"] ?? 0) >= 0))
  refuse("--seconds and --warm-up-seconds take a number of seconds");

const subjects = servers.map((server) => ({ title: server === "ours" ? "etcd-ts" : server, figures: {} }));
for (const name of rows) {
  console.log(`${name}: ${ROWS[name]!.title}`);
  const figures = [];
  for (const together of options["in-turn"] ? servers.map((server) => [server]) : [servers])
    figures.push(...(await measure(name, together)));
  for (const [at, subject] of subjects.entries()) Object.assign(subject.figures, figures[at]);
}
for (const [at, server] of servers.entries())
  if (server === "etcd" || server === "ours") recordFigures(server, subjects[at]!.figures);
console.log(`\n${slowTable(rows, subjects)}\n\n${eventTable(rows, subjects)}`);
