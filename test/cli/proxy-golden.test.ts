/**
 * The help and the errors of `etcd gateway` and `etcd grpc-proxy` match those of real etcd 3.7.5 byte for byte
 * (test/real/record-proxy.ts).
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { NodeRandom } from "../../src/base/io/node/random.ts";
import { createLogger } from "../../src/cli/log/zap-logger.ts";
import { SYSTEM_DNS } from "../../src/cli/proxy/proxy-context.ts";
import { runProxy } from "../../src/cli/proxy/run-proxy.ts";
import type { ResolveSrv } from "../../src/client/connection/srv-clients.ts";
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

async function run(args: readonly string[], resolveSrv: ResolveSrv = noSuchHost): Promise<Omit<Recorded, "args">> {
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
    resolveSrv,
  });
  // The resolver's address depends on the machine, so the recorded texts omit it.
  const said = etcdPart(stderr).replaceAll(/ on [\da-f.:[\]]+:53/g, "");
  return { status, stdout: etcdPart(stdout), stderr: etcdPart(said), lines: sink.lines };
}

for (const { args, ...expected } of golden.filter(({ args }) => args[1] !== "foo"))
  test(`as etcd: ${args.join(" ")}`, async () => {
    const { lines, ...ours } = await run(args);
    assert.deepEqual({ ...ours, lines: lines.filter(({ msg }) => msg !== "failed to start") }, expected);
  });

test("an unknown subcommand fails, unlike in etcd", async () => {
  for (const proxy of ["gateway", "grpc-proxy"]) assert.equal((await run([proxy, "foo"])).status, 1);
});

test("the error for a metrics socket that cannot be created names that socket, not the client address", async () => {
  const path = join(repository, "no-such-folder", "metrics");
  const addresses = ["--listen-addr=127.0.0.1:0", `--metrics-addr=unix://${path}`];
  const { status, stderr } = await run(["grpc-proxy", "start", ...addresses]);
  assert.deepEqual([status, stderr], [1, `listen unix ${path}: bind: no such file or directory\n`]);
});

test("a revocation list that no caller would be checked against stops the proxy, unlike in etcd", async () => {
  const { status, stderr } = await run(["grpc-proxy", "start", "--listen-addr=127.0.0.1:0", "--client-crl-file=crl"]);
  assert.equal(status, 1);
  assert.match(stderr, /protects nothing/);
});

/** SRV records without TLS, which a proxy discards unless --insecure-discovery is given. */
const plainRecords: ResolveSrv = async (name) =>
  name.includes("-ssl") ? [] : [{ name: "member.invalid", port: 1, priority: 0, weight: 0 }];

test("a proxy whose discovery finds no member does not forward to the default endpoint, unlike in etcd", async () => {
  for (const proxy of ["gateway", "grpc-proxy"]) {
    const refusal = async (...flags: string[]): Promise<string> => {
      const { status, stdout, stderr } = await run(
        [proxy, "start", "--listen-addr=127.0.0.1:0", ...flags],
        plainRecords,
      );
      assert.equal(status, 1);
      return stdout + stderr;
    };
    assert.match(await refusal("--discovery-srv=a.invalid"), /records of a.invalid name no usable endpoint/);
    assert.match(await refusal("--discovery-srv-name=a"), /needs --discovery-srv/);
    // A given list is still the fallback.
    assert.match(await refusal("--discovery-srv=a.invalid", "--endpoints="), /no (available )?endpoints/);
  }
});

test("a proxy refuses addresses that etcd drops", async () => {
  for (const [proxy, flag, message] of [
    ["gateway", "--listen-addr=127.0.0.2:0", /given twice/],
    ["grpc-proxy", "--listen-addr=127.0.0.2:0", /given twice/],
    ["gateway", "--endpoints=127.0.0.1:1;other", /error parsing endpoint/],
    ["gateway", "--endpoints=127.0.0.1:", /error parsing endpoint/],
    ["gateway", "--endpoints=127.0.0.1:123790", /error parsing endpoint/],
    ["gateway", "127.0.0.1:1", /takes none/],
  ] as const) {
    const { status, ...output } = await run([proxy, "start", "--listen-addr=127.0.0.1:0", flag]);
    assert.notEqual(status, 0);
    assert.match(JSON.stringify(output), message);
  }
});
