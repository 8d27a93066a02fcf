/** However the `etcd` program fails, the last line of its log names the cause. An unused TLS file is no failure. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

/** Runs the program with the file `a.yaml`, until it exits or its stderr has `stopAt`. */
async function run(
  t: TestContext,
  { args, file = "", stopAt }: { args: string[]; file?: string; stopAt?: string },
): Promise<{ stderr: string; folder: string; status: number | null }> {
  const folder = scratchFolder(t);
  writeFileSync(join(folder, "a.yaml"), file);
  const child = spawn(process.execPath, [join(repository, "dist/cli/etcd.js"), ...args], { cwd: folder });
  t.after(() => child.kill("SIGKILL"));
  let stderr = "";
  child.stderr.on("data", (chunk) => {
    stderr += chunk;
    if (stopAt !== undefined && stderr.includes(stopAt)) child.kill("SIGKILL");
  });
  const [status] = await once(child, "close");
  return { stderr, folder, status };
}

const lastLine = (log: string): string => log.trimEnd().split("\n").at(-1)!;

for (const [args, file, cause] of [
  ["--datadir=d", "", /not defined: -datadir/],
  ["restart", "", /restart.* is not a valid flag.*service manager/],
  ["--log-level=error --election-timeout=1", "", /election-timeout/],
  [
    "--log-level=fatal --log-format=console --listen-client-urls=http://127.0.0.1:1",
    "",
    /advertise-client-urls is req/,
  ],
  ["--config-file=a.yaml", "client-cert-auth: true", /client-cert-auth has no effect/],
  ["--config-file=a.yaml", "data_dir: d", /empty data directory.*data_dir has no effect/],
  ["gateway strat", "", /unknown command "strat"/],
  ["gateway start --endpoints=a:b", "", /error parsing endpoint/],
  ["grpc-proxy start surplus", "", /takes none/],
  ["dev --member=1", "", /unknown flag: --member/],
] as const)
  test(`the cause is the last line: etcd ${args} ${file}`, async (t) => {
    const { stderr, status } = await run(t, { args: args.split(" "), file });
    assert.ok(status! > 0);
    assert.match(lastLine(stderr), cause);
  });

test("the log file of a refused configuration ends with the cause, as stderr does", async (t) => {
  const file = "log-outputs: [a.log]\nelection-timeout: 1";
  const { stderr, folder } = await run(t, { args: ["--config-file=a.yaml"], file });
  for (const log of [stderr, readFileSync(join(folder, "a.log"), "utf8")])
    assert.match(lastLine(log), /election-timeout/);
});

test("a member, a proxy and a gateway warn of an unused TLS file, and serve", async (t) => {
  const ca = join(scratchFolder(t), "ca.crt");
  writeFileSync(ca, new CertificateAuthority("ca").issue().cert);
  const [client, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const urls = `--listen-client-urls=${client} --advertise-client-urls=${client} --listen-peer-urls=${peer}`;
  const proxy = `start --listen-addr=127.0.0.1:0 --endpoints=${client}`;
  for (const [args, stopAt] of [
    [`${urls} --cert-file=gone --key-file=gone --trusted-ca-file=gone --peer-auto-tls`, "serving client traffic"],
    [`grpc-proxy ${proxy} --cacert=${ca}`, "started gRPC proxy"],
    [`gateway ${proxy} --trusted-ca-file=${ca}`, "ready to proxy client requests"],
  ] as const) {
    const { stderr } = await run(t, { args: args.split(" "), stopAt });
    assert.ok(stderr.includes(stopAt), stderr);
    assert.match(stderr, /"warn".*(protects no listener|no effect)/);
  }
});
