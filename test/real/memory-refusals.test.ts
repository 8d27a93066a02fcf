/** etcd's Go client automatically retries the requests that a member refuses for lack of memory (ADR 0053). */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { FIRST_BYTES } from "../../src/wire/socket/memory-account.ts";
import { HOARDERS } from "../support/hoarders.ts";
import { hoard } from "../support/hoarding.ts";
import { http1 } from "../support/http-client.ts";
import { until } from "../support/until.ts";
import { missing, reference } from "./reference.ts";

const BUDGET_BYTES = 16 << 20;
const OPTIONS = { skip: missing("etcdctl"), timeout: 60_000 };

interface Counted {
  readonly refusals: number;
  readonly closed_connections: number;
}

async function smallMember(t: TestContext) {
  const etcd = await startEtcd({ config: { clientMemoryBytes: BUDGET_BYTES } });
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  const sockets: Socket[] = [];
  const release = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  t.after(async () => {
    release();
    await client.close();
    await etcd.close();
  });
  const counted = async (): Promise<Counted> =>
    JSON.parse((await http1(`${etcd.clientUrl}/debug/vars`)).body).client_memory;
  return {
    client,
    counted,
    release,
    async hoard(name: string, { bytes, connections }: { bytes: number; connections: number }): Promise<void> {
      const hoarder = { ...HOARDERS.find((each) => each.name === name)!, connections };
      sockets.push(...(await hoard(hoarder, etcd.port, bytes)));
    },
    /** Resolves when the member has refused another request. */
    async refusal(): Promise<void> {
      const { refusals } = await counted();
      await until(async () => (await counted()).refusals > refusals);
    },
    etcdctl(...args: string[]) {
      const child = spawn(reference("etcdctl")!, ["--endpoints", etcd.clientUrl, "--command-timeout=30s", ...args]);
      const program = { child, out: "", log: "" };
      child.stdout.on("data", (text) => (program.out += text));
      child.stderr.on("data", (text) => (program.log += text));
      t.after(() => child.kill("SIGKILL"));
      return program;
    },
  };
}

test(
  "at the bound, running watches and new calls are served; new watches and keep-alives begin once there is memory",
  OPTIONS,
  async (t) => {
    const member = await smallMember(t);
    const { client } = member;
    await client.put("old", "first");
    await client.put("second", "waited");
    await client.put("newcomer", "retried");
    const lease = /lease (\w+)/.exec(
      String((await once(member.etcdctl("lease", "grant", "600").child.stdout, "data"))[0]),
    );
    const established = member.etcdctl("watch", "-i");
    // The long key uses up the connection's initial memory allowance.
    established.child.stdin.write(`watch ${"x".repeat(FIRST_BYTES)}\nwatch old --rev=1\n`);
    await until(() => established.out.includes("first"));

    await member.hoard("watches", { bytes: BUDGET_BYTES, connections: 1 });
    await member.refusal();
    // Many small clients take the reserve.
    await member.hoard("calls without a request", { bytes: 400_000, connections: 20 });
    established.child.stdin.write("watch second --rev=1\n");
    const newcomer = member.etcdctl("watch", "newcomer", "--rev=1");
    // Go's client gives up on a lease if its first renewal takes a second longer than the dial timeout.
    const keeper = member.etcdctl("lease", "keep-alive", lease![1]!, "--dial-timeout=60s");
    const operator = member.etcdctl("get", "old");
    await until(() => operator.out.includes("first"));
    // The watches that wait on open streams retry only eight times a second.
    const { refusals } = await member.counted();
    await until(async () => (await member.counted()).refusals > refusals + 40);
    await client.put("old", "served");
    await until(() => established.out.includes("served"));
    assert.deepEqual([established.out.includes("waited"), newcomer.out], [false, ""]);

    member.release();
    await until(() => established.out.includes("waited") && newcomer.out.includes("retried"));
    await until(() => keeper.out.includes("keepalived"));
    assert.equal(established.out.match(/first|served/g)?.length, 2);
    assert.equal((await member.counted()).closed_connections, 0);
  },
);

test("a large put that is refused beside stalled clients is repeated, and applied once", OPTIONS, async (t) => {
  const member = await smallMember(t);
  await member.hoard("half-sent puts", { bytes: 20_000_000, connections: 20 });
  const writer = member.etcdctl("put", "large");
  writer.child.stdin.end("x".repeat(1_400_000));
  assert.deepEqual(await once(writer.child, "close"), [0, null], writer.log.slice(-500));
  assert.match(writer.log, /there is no connection available/);
  assert.equal((await member.client.range("large")).kvs[0]?.version, 1);
  assert.ok((await member.counted()).closed_connections > 0);
});
