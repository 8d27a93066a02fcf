/** Credentials appear in no output of etcd or etcdctl or error of the client, wherever the user has put them. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";

const SECRET = "hunter2";
const address = `127.0.0.1:${await freePort()}`;
const url = `http://ann:${SECRET}@${address}/?sig=${SECRET}`;
const at = `--endpoints=${address}`;
const PEM = `-----BEGIN PRIVATE KEY-----\n${SECRET}\n-----END PRIVATE KEY-----`;

const CASES: [args: string[], variables: Record<string, string>, shown: RegExp][] = [
  [[at, "--debug", "--user=ann", "get", "a"], { ETCDCTL_PASSWORD: SECRET }, /PASSWORD=REDACTED\nETCDCTL_USER=ann\n/],
  [[at, "--debug", "get", "a"], { ETCDCTL_USER: `ann:${SECRET}` }, /USER=ann:REDACTED\n/],
  [[at, "--debug", `--auth-jwt-token=${SECRET}`, "get", "a"], { ETCDCTL_PASWORD: SECRET }, /TOKEN=REDACTED\n/],
  [[at, "--debug", "get", "a"], { ETCDCTL_CERT: PEM, ETCDCTL_KEY: PEM }, /instead of its path/],
  [["get", "a", `--from=https://store.test/a.db?X-Amz-Signature=${SECRET}`], {}, /stat https:..store.test.a.db: /],
  [["--debug", "endpoint", "health"], { ETCDCTL_ENDPOINTS: url }, /ENDPOINTS=\[http:\/\/127.0.0.1:\d+\/\]/],
  [[`--endpoints=${url}`, "doctor"], {}, /127.0.0.1/],
  [[at, "get", "a", `-password=${SECRET}`], {}, /'p' in -password\n/],
  [[at, "get", "a", `-uann:${SECRET}`], {}, /'u' in -u\n/],
  [[at, "get", "a", `---password=${SECRET}`], {}, /bad flag syntax: ---password\n/],
  [[`--endpoints=${url}"`, "get", "a"], {}, /"REDACTED" for "--endpoints" flag: .*bare "/],
  [["get", "a"], { ETCDCTL_ENDPOINTS: `"${url}` }, /missing " in quoted-field/],
  [[at, "get", "a", "--keepalive-time", `--password=${SECRET}`], {}, /invalid argument "--password=REDACTED"/],
];

for (const [args, variables, shown] of CASES)
  test(`${Object.keys(variables).join(" ")} etcdctl ${args.join(" ")} prints no credential`, { skip }, () => {
    const words = [`${repository}/dist/cli/etcdctl.js`, "--dial-timeout=200ms", "--command-timeout=200ms", ...args];
    const { stdout, stderr } = spawnSync(process.execPath, words, { env: variables, encoding: "utf8" });
    assert.match(stdout + stderr, shown);
    assert.ok(!(stdout + stderr).includes(SECRET), stdout + stderr);
  });

const INLINE = /holds the contents of a file/;
const SERVER_CASES: [args: string[], variables: Record<string, string>, shown: RegExp][] = [
  [["--key-file", PEM], {}, INLINE],
  [[], { ETCD_PEER_KEY_FILE: PEM }, INLINE],
  [`--key-file=${PEM}`.split(/\s/), {}, /not a valid flag/],
  [["--backup-url=file:///archive", `--backup-identity-file=AGE-SECRET-KEY-1${SECRET}`], {}, INLINE],
  [[`--auth-token=jwt,sign-method=HS256,priv-key=${SECRET}`], {}, /the file in priv-key: no such file/],
  [[], { ETCD_AUTH_TOKEN: `jwt,sign-method=HS256,priv-key=${SECRET}==` }, /priv-key=REDACTED/],
];

for (const [args, variables, shown] of SERVER_CASES)
  test(`etcd ${JSON.stringify([...Object.keys(variables), ...args])} prints no key`, { skip }, async (t) => {
    const urls = [`--listen-client-urls=http://${address}`, `--advertise-client-urls=http://${address}`];
    const own = [...urls, `--listen-peer-urls=http://127.0.0.1:${await freePort()}`, `--data-dir=${scratchFolder(t)}`];
    for (const mode of ["--check-config", "--log-level=debug"]) {
      const words = [`${repository}/dist/cli/etcd.js`, mode, ...own, ...args];
      const options = { env: variables, encoding: "utf8", timeout: 60_000 } as const;
      const { stdout, stderr, status } = spawnSync(process.execPath, words, options);
      assert.equal(status, 1);
      assert.match(stdout + stderr, shown);
      assert.ok(!(stdout + stderr).includes(SECRET), stdout + stderr);
    }
  });

test("the client's errors show an endpoint without its credentials", async () => {
  await using client = new EtcdClient({ endpoints: url, attemptsMax: 1, dialTimeoutMs: 200 });
  assert.deepEqual(client.endpoints, [`http://${address}/`]);
  await assert.rejects(client.get("a"), (error: Error) => !error.message.includes(SECRET));
  assert.throws(() => client.setEndpoints(`http://ann:${SECRET}@host:port`), /not an endpoint: "http:\/\/host:port"/);
});
