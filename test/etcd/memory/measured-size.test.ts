/** Unaccounted memory does not get a member in a container killed, or its clients refused (ADR 0053). */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { dial } from "../../../bench/dial.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { WatchService } from "../../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { ContainerNetwork, containersMissing } from "../../real/container-network.ts";
import { ProcessCluster } from "../../real/process-cluster.ts";
import { freePort } from "../../support/free-port.ts";
import { text64 } from "../../support/gateway-client.ts";
import { http1 } from "../../support/http-client.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../../support/test-certificates.ts";

const OPTIONS = { skip: SKIP_WITHOUT_PROGRAM || containersMissing(), timeout: 300_000 };
const MIB = 2 ** 20;
const MEGABYTE = new Uint8Array(1_000_000).fill(120);

/** Preloaded into the member: leaves `malloc` with about 90 MiB that are free, but lie between blocks in use. */
const FRAGMENT_MALLOC = `data:text/javascript,
  const blocks = Array.from({ length: 1600 }, () => Buffer.allocUnsafeSlow(60_000).fill(1));
  globalThis.kept = blocks.filter((_, i) => i % 100 === 99);
  blocks.length = 0;`;

async function memberIn(t: TestContext, megabytes: number, nodeFlags: readonly string[] = []) {
  const flags: string[] = [];
  const ours = [process.execPath, ...nodeFlags, SERVER_PROGRAM];
  const cluster = ProcessCluster.empty({ network: new ContainerNetwork(megabytes), flags, ours });
  t.after(() => cluster.close());
  const member = await cluster.plan("ours");
  const secureUrl = `https://127.0.0.1:${await freePort()}`;
  for (const [flag, text] of Object.entries({ "cert-file": SERVER_CERTIFICATE, "key-file": SERVER_KEY })) {
    writeFileSync(join(cluster.folder, flag), text);
    flags.push(`--${flag}=${join(cluster.folder, flag)}`);
  }
  flags.push(`--listen-client-urls=${member.url},${secureUrl}`);
  cluster.spawn(member, "new");
  await cluster.ready();
  const client = new EtcdClient({ endpoints: member.url });
  t.after(() => client.close());
  const counted = async (): Promise<Record<string, number>> =>
    JSON.parse((await http1(`${member.url}/debug/vars`)).body).client_memory;
  return { member, secureUrl, client, counted };
}

test("neither freed memory nor a full page cache keeps watches out", OPTIONS, async (t) => {
  const { member, client, counted } = await memberIn(t, 192, ["--import", FRAGMENT_MALLOC]);
  const channel = await dial(member.url);
  t.after(() => channel.close());
  const { path, request } = WatchService.watch;
  let onCreated = (): void => undefined;
  const stream = channel.open(path, { onMessage: () => onCreated(), onEnd: () => onCreated() });
  // Each watch keeps its key on V8's heap, which cannot use what malloc has kept.
  for (let i = 0; (await counted()).lasting_bytes! < 40 * MIB; i++) {
    const created = new Promise<void>((resolve) => (onCreated = resolve));
    stream.send(request.encode({ createRequest: { key: utf8(`${i}`.padEnd(500_000)) } }));
    await created;
  }
  for (let i = 0; i < 110; i++) await client.put(`key/${i}`, MEGABYTE);
  await client.watch("key/0").established;
  const { refusals, closed_connections } = await counted();
  assert.deepEqual([refusals, closed_connections, member.unexpectedEnd], [0, 0, undefined]);
});

test("the TLS buffers of idle HTTP/1.1 connections do not get a member killed", OPTIONS, async (t) => {
  const { member, secureUrl, client, counted } = await memberIn(t, 128);
  await client.put("large", MEGABYTE.subarray(0, 500_000));
  const agents = Array.from({ length: 250 }, () => new Agent({ keepAlive: true, ca: CA_CERTIFICATE }));
  t.after(() => agents.map((agent) => agent.destroy()));
  const get = (agent: Agent): Promise<boolean> =>
    new Promise((resolve) => {
      request(`${secureUrl}/v3/kv/range`, { method: "POST", agent }, (response) =>
        response.resume().on("close", () => resolve(response.complete)),
      )
        .on("error", () => resolve(false))
        .end(JSON.stringify({ key: text64("large") }));
    });
  let served = 0;
  for (const agent of agents) if (await get(agent)) served++;
  assert.equal(member.unexpectedEnd, undefined);
  // Later connections are guests, and how many of those are served depends on the speed of the machine.
  assert.ok(served >= 40, `${served} requests were served`);
  t.diagnostic(JSON.stringify(await counted()));
});
