/**
 * What `etcd gateway` and `etcd grpc-proxy` say to help and to what they refuse is, byte for byte, what a real etcd
 * 3.7.5 says (test/real/record-proxy.ts).
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createLogger } from "../../src/cli/log/zap-logger.ts";
import { SYSTEM_DNS } from "../../src/cli/proxy/proxy-context.ts";
import { runProxy } from "../../src/cli/proxy/run-proxy.ts";
import { NodeClock } from "../../src/io/node/clock.ts";
import { NodeRandom } from "../../src/io/node/random.ts";
import { CollectedLog } from "../support/collected-log.ts";
import { etcdPart } from "../support/etcd-part.ts";
import { repository } from "../support/repository.ts";

interface Recorded {
  readonly args: readonly string[];
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
  readonly lines: readonly Record<string, unknown>[];
}

const noSuchHost = (): Promise<never> =>
  Promise.reject(Object.assign(new Error("no such host"), { code: "ENOTFOUND" }));

const golden = JSON.parse(readFileSync(join(repository, "test", "golden", "proxy.golden.json"), "utf8")) as Recorded[];

async function run(args: readonly string[]): Promise<Omit<Recorded, "args">> {
  const sink = new CollectedLog();
  let stdout = "";
  let stderr = "";
  const status = await runProxy(args, {
    commandLine: ["etcd", ...args],
    clock: new NodeClock(),
    random: new NodeRandom(),
    openLogger: (level) => createLogger({ level, format: "json", sinks: [sink], wallNow: () => 0 }),
    stdout: (text) => {
      stdout += text;
    },
    stderr: (text) => {
      stderr += text;
    },
    lookupHost: (host) => (host.endsWith(".invalid") ? noSuchHost() : SYSTEM_DNS.lookupHost(host)),
    resolveSrv: noSuchHost,
  });
  // Which resolver was asked is the machine's affair; the recorded texts leave it out.
  const said = etcdPart(stderr).replaceAll(/ on [\da-f.:[\]]+:53/g, "");
  return { status, stdout: etcdPart(stdout), stderr: etcdPart(said), lines: sink.lines };
}

for (const { args, ...expected } of golden.filter(({ args }) => args[1] !== "foo"))
  test(`as etcd: ${args.join(" ")}`, async () => assert.deepEqual(await run(args), expected));

test("an unknown subcommand fails, unlike in etcd", async () => {
  for (const proxy of ["gateway", "grpc-proxy"]) assert.equal((await run([proxy, "foo"])).status, 1);
});

test("the error for a metrics socket that cannot be created names that socket, not the client address", async () => {
  const path = join(repository, "no-such-folder", "metrics");
  const addresses = ["--listen-addr=127.0.0.1:0", `--metrics-addr=unix://${path}`];
  const { status, stderr } = await run(["grpc-proxy", "start", ...addresses]);
  assert.deepEqual([status, stderr], [1, `listen unix ${path}: bind: no such file or directory\n`]);
});
