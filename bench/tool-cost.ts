/**
 * The CPU time that each inspection command and console view costs stock etcd. Measured on one member, as its keys grow
 * fourfold.
 * Programs: etcd etcd-3.6
 *
 *     npm run bench -- tool-cost [--keys 100000] [--servers etcd,etcd-3.6,etcd-ts] [--only REGEX]
 *
 * Each key has its own revision, and half of them are deleted at once. Target: no cost grows much faster than the keys.
 */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { listDeleted } from "../src/apps/console/data/deleted.ts";
import { listFolder, searchKeys } from "../src/apps/console/data/listings.ts";
import { followChanges } from "../src/apps/inspect/activity.ts";
import { ClusterSource } from "../src/apps/inspect/source/cluster-source.ts";
import { ALL_KEYS } from "../src/apps/inspect/source/key-span.ts";
import { EtcdClient } from "../src/client/index.ts";
import { OUR_ETCD, type ReferenceProgram, reference, startMember, temporaryFolder } from "../test/real/reference.ts";
import { cpuSeconds } from "./figures.ts";
import { timedEtcdctl } from "./timed-etcdctl.ts";

type Steps = Record<string, () => Promise<unknown>>;

const WRITERS = 256;
const VALUE = "x".repeat(200);
/** CPU time that the server uses after the client has disconnected counts too. */
const IDLE = { ms: 200, cpuSeconds: 0.025 };
const DELETION = "top and Activity, with the deletion";

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "100000" },
    servers: { type: "string", default: "etcd,etcd-3.6" },
    only: { type: "string", default: "" },
  },
});

async function fill(client: EtcdClient, keys: number): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    for (let i = next++; i < keys; i = next++)
      await client.put(`/${i % 2 ? "gone" : "kept"}/group-${i % 97}/item-${i}`, VALUE);
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

async function watchDeletion(source: ClusterSource): Promise<void> {
  const stop = new AbortController();
  const following = followChanges(source, await source.view(ALL_KEYS), {
    signal: stop.signal,
    onEvent: () => stop.abort(),
  });
  await Promise.all([following, source.client.delete({ prefix: "/gone/" })]);
}

function stepsFor(
  source: ClusterSource,
  { endpoint, path, keys }: { endpoint: string; path: string; keys: number },
): Steps {
  const command =
    (...args: string[]) =>
    () =>
      timedEtcdctl([`--endpoints=${endpoint}`, ...args], join(path, args[0]!));
  const beforeDeletion = `--rev=${keys + 1}`;
  return {
    "get --decode": command("get", "/", "--prefix", "--decode"),
    "du and Space": command("du"),
    export: command("export", "/"),
    doctor: command("doctor"),
    "Keys, a folder": () => listFolder(source, { prefix: "/kept/" }, {}),
    "Keys, a search": () => searchKeys(source, { query: "absent" }, {}),
    [DELETION]: () => watchDeletion(source),
    history: command("history", "/kept/group-0/item-0"),
    diff: command("diff", "/", beforeDeletion, "--keys-only"),
    Deleted: () => listDeleted(source, { query: "" }, {}),
    undelete: command("undelete", "/gone/", "--prefix"),
    "revert --yes": command("revert", "/", "--prefix", beforeDeletion, "--keys-only", "--yes"),
    "import --yes of the export": command("import", join(path, "export"), "--to-prefix=/copy/", "--keys-only", "--yes"),
  };
}

async function cpuWhenIdle(member: Parameters<typeof cpuSeconds>[0]): Promise<number> {
  for (;;) {
    const before = cpuSeconds(member);
    await delay(IDLE.ms);
    if (cpuSeconds(member) - before < IDLE.cpuSeconds) return cpuSeconds(member);
  }
}

async function measure(server: string, keys: number): Promise<Map<string, number>> {
  const folder = temporaryFolder("bench-tool-cost");
  const command = server === "etcd-ts" ? OUR_ETCD : [reference(server as ReferenceProgram)!];
  const member = await startMember({ command, dataDir: join(folder.path, "data") });
  const { endpoint } = member;
  const client = new EtcdClient({ endpoints: endpoint });
  const costs = new Map<string, number>();
  try {
    await fill(client, keys);
    for (const [name, step] of Object.entries(
      stepsFor(new ClusterSource(client), { endpoint, path: folder.path, keys }),
    )) {
      if (name !== DELETION && !new RegExp(values.only).test(name)) continue;
      const before = await cpuWhenIdle({ child: member.process });
      await step();
      costs.set(name, (await cpuWhenIdle({ child: member.process })) - before);
    }
    return costs;
  } finally {
    await client.close();
    await member.stop("SIGKILL");
    folder.remove();
  }
}

const large = Number(values.keys);
const small = Math.ceil(large / 4);
for (const server of values.servers.split(",")) {
  console.log(`${server}: CPU seconds with ${small} and ${large} keys, and their ratio`);
  const smallCosts = await measure(server, small);
  for (const [name, cost] of await measure(server, large)) {
    const base = smallCosts.get(name)!;
    const cells = [base.toFixed(2), cost.toFixed(2), base > 0 ? (cost / base).toFixed(1) : "-"];
    console.log(`${cells.map((cell) => cell.padStart(7)).join("")}  ${name}`);
  }
}
