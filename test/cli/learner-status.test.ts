/** `etcdctl endpoint status` with a password, on a member that cannot serve a login. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { hostUrl, type PartialServerConfig, startEtcd } from "../../src/start/index.ts";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";

function etcdctl(endpoints: string, line: string): Promise<{ code: unknown; stdout: string; stderr: string }> {
  const args = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${endpoints}`, ...line.split(" ")];
  return new Promise((resolve) => {
    execFile(process.execPath, args, (error, stdout, stderr) => resolve({ code: error?.code ?? 0, stdout, stderr }));
  });
}

async function addresses(): Promise<{ client: string; peer: string; config: PartialServerConfig }> {
  const [client, peer] = [await freePort(), await freePort()].map((port) => hostUrl("http", `127.0.0.1:${port}`));
  const clients = { listenClientUrls: [client!], advertiseClientUrls: [client!] };
  const peers = { listenPeerUrls: [peer!], advertisePeerUrls: [peer!] };
  return { client: client!.text, peer: peer!.text, config: { ...clients, ...peers, bcryptCost: 4 } };
}

test("a learner's status is read with a voter's token", { skip: SKIP_WITHOUT_PROGRAM }, async () => {
  const [a, b] = [await addresses(), await addresses()];
  await using _voter = await startEtcd({ name: "a", config: a.config });
  const post = async (path: string, body: object): Promise<void> =>
    assert.equal((await fetch(`${a.client}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).status, 200);
  await post("cluster/member/add", { peerURLs: [b.peer], isLearner: true });
  const initialCluster = `a=${a.peer},b=${b.peer}`;
  await using learner = await startEtcd({
    name: "b",
    config: { ...b.config, initialCluster, initialClusterState: "existing" },
  });
  await post("auth/user/add", { name: "root", password: "pw" });
  await post("auth/user/grant", { user: "root", role: "root" });
  await post("auth/enable", {});
  const status = async (endpoints: string, flags: string): Promise<unknown[]> => {
    const { code, stdout } = await etcdctl(endpoints, `endpoint status ${flags}`);
    return [code, ...(stdout.match(/^http[^,]+/gm) ?? []).sort()];
  };
  const both = [a.client, b.client].sort();

  assert.deepEqual(await status(a.client, "--cluster --user=root:pw"), [0, ...both]);
  assert.deepEqual(await status(`${b.client},${a.client}`, "--user=root:wrong"), [2]);
  assert.match((await etcdctl(b.client, "endpoint status --user=root:pw")).stderr, /not supported for learner/);

  await learner.close();
  assert.deepEqual(await status(`${b.client},${a.client}`, "--user=root:pw --dial-timeout=1s"), [2, a.client]);
});
