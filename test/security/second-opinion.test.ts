/** The log line, counter and flag for certificates that only the second opinion trusts, in the real programs. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { startEtcd } from "../../src/start/index.ts";
import { freePort } from "../support/free-port.ts";
import { basicConstraints, FOR_LOCALHOST, keyUsage, OddCertificate } from "../support/odd-certificates.ts";
import { repository } from "../support/repository.ts";
import { until } from "../support/until.ts";

const root = new OddCertificate("root", { extensions: [basicConstraints(true)] });
const usual = new OddCertificate("usual", { issuer: root, extensions: [FOR_LOCALHOST] });
const odd = new OddCertificate("odd", { issuer: root, extensions: [keyUsage("dataEncipherment")] });

async function argumentsOf(t: TestContext, program: string, address: string): Promise<string[]> {
  if (program === "member") {
    const peer = `--listen-peer-urls=http://127.0.0.1:${await freePort()}`;
    return [`--listen-client-urls=https://${address}`, `--advertise-client-urls=https://${address}`, peer];
  }
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  return ["grpc-proxy", "start", `--listen-addr=${address}`, `--endpoints=${etcd.clientUrl}`];
}

async function start(t: TestContext, program: string, ...flags: string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "etcd-ts-opinion-"));
  const port = await freePort();
  const args = await argumentsOf(t, program, `127.0.0.1:${port}`);
  for (const [name, pem] of Object.entries({ cert: usual.cert, key: usual.key, "trusted-ca": root.cert })) {
    writeFileSync(join(cwd, name), pem);
    args.push(`--${name}-file=${name}`);
  }
  const child = spawn(process.execPath, [join(repository, "dist/cli/etcd.js"), ...args, ...flags], { cwd });
  const closed = once(child, "close");
  t.after(async () => {
    child.kill("SIGKILL");
    await closed;
    rmSync(cwd, { recursive: true });
  });
  let log = "";
  child.stderr.on("data", (chunk) => {
    log += chunk;
  });
  await until(() => log.includes("notifying init daemon"), "the start", 60_000);
  const countSeenBy = async ({ cert, key }: OddCertificate): Promise<number> => {
    const url = `https://127.0.0.1:${port}${program === "member" ? "" : "/proxy"}/metrics`;
    const [page] = await once(
      get(url, { cert, key, ca: root.cert, servername: "localhost", agent: false }),
      "response",
    );
    return Number(/^etcd_ts_tls_second_opinion_accepted_total (\d+)$/m.exec(await text(page))?.[1]);
  };
  return { countSeenBy, warnings: () => log.match(/^.*that OpenSSL rejects.*\n/gm) ?? [] };
}

for (const program of ["member", "proxy"]) {
  test(`a ${program} counts each handshake that needs --tls-second-opinion, and logs the certificate once`, async (t) => {
    const { countSeenBy, warnings } = await start(t, program);
    assert.deepEqual([await countSeenBy(usual), await countSeenBy(odd), await countSeenBy(odd)], [0, 1, 2]);
    await assert.rejects(countSeenBy(new OddCertificate("stranger")));
    assert.equal(await countSeenBy(usual), 2);
    await until(() => warnings().length > 0);
    assert.equal(warnings().length, 1);
    assert.match(warnings()[0]!, /"level":"warn".*"common-name":"odd".*"openssl-error":"[^"]*purpose/);
  });

  test(`with --tls-second-opinion=false a ${program} rejects the chains that OpenSSL rejects`, async (t) => {
    const { countSeenBy } = await start(t, program, "--tls-second-opinion=false");
    await assert.rejects(countSeenBy(odd));
    assert.equal(await countSeenBy(usual), 0);
  });
}
