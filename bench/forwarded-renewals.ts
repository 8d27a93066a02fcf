/**
 * Lease renewals per second through a follower, compared with etcd. Measured on an idle cluster, and while 100 clients
 * put 100 kB values at the leader (ADR 0051).
 *
 *   node bench/forwarded-renewals.ts [--ours dist/cli/etcd.js]...
 *
 * Each of 1000 leases is renewed again as soon as its response arrives, on one shared stream or on one stream per
 * lease. Needs dist/ and the reference programs.
 */
import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LeaseService } from "../src/base/proto/generated/rpc.ts";
import { type Kind, ProcessCluster } from "../test/real/process-cluster.ts";
import { reference } from "../test/real/reference.ts";
import { dial } from "./dial.ts";

const { values: options } = parseArgs({
  options: { ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] } },
});
const SECONDS = 5;
const IDS = Array.from({ length: 1000 }, (_, i) => BigInt(i + 1));
const PUTS = ["put", "--clients=100", "--conns=100", "--val-size=100000", "--total=1000000"];
const { leaseGrant, leaseKeepAlive } = LeaseService;

async function renewalsPerSecond(url: string, streams: readonly (readonly bigint[])[]): Promise<number> {
  const channel = await dial(url);
  let renewals = 0;
  let isOver = false;
  for (const ids of streams) {
    const stream = channel.open(leaseKeepAlive.path, {
      onMessage: (message) => {
        if (isOver) return;
        const { id, ttl } = leaseKeepAlive.response.decode(message);
        if (ttl > 0) renewals++;
        stream.send(leaseKeepAlive.request.encode({ id }));
      },
      onEnd: () => undefined,
    });
    for (const id of ids) stream.send(leaseKeepAlive.request.encode({ id }));
  }
  await sleep(1000 * SECONDS);
  isOver = true;
  channel.close();
  return Math.round(renewals / SECONDS);
}

async function measure(kind: Kind, name: string, withPuts: boolean): Promise<object> {
  const flags = ["--quota-backend-bytes=8000000000"];
  const cluster = await ProcessCluster.start([kind, kind, kind], { ours: [process.execPath, name], flags });
  const leader = await cluster.ready();
  const { url } = cluster.members.find((member) => member !== leader)!;
  const channel = await dial(leader.url);
  await Promise.all(IDS.map((id) => channel.unary(leaseGrant.path, leaseGrant.request.encode({ id, ttl: 600 }))));
  channel.close();
  const writers = withPuts
    ? spawn(reference("benchmark")!, [`--endpoints=${leader.url}`, ...PUTS], { stdio: "ignore" })
    : undefined;
  try {
    await sleep(1000);
    const shared = await renewalsPerSecond(url, [IDS]);
    const apart = await renewalsPerSecond(
      url,
      IDS.map((id) => [id]),
    );
    return { name, withPuts, "one stream": shared, "a stream each": apart };
  } finally {
    writers?.kill();
    await cluster.close();
  }
}

const rows: object[] = [];
for (const withPuts of [false, true]) {
  rows.push(await measure("real", "etcd", withPuts));
  for (const program of options.ours) rows.push(await measure("ours", program, withPuts));
}
console.table(rows);
