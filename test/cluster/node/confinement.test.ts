/**
 * A node cannot change the host, and leaves nothing behind however its owner exits.
 *
 * Programs: kubelet
 * Runs alone: it fails if the host changes meanwhile.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { test } from "node:test";
import { repository } from "../../support/repository.ts";
import { until } from "../../support/until.ts";
import { hostChanges, hostState } from "./host-state.ts";
import { startNode } from "./kube-node.ts";

test("two nodes have their own files and networks, and see the host read-only", async (t) => {
  const [one, other] = await Promise.all([startNode(), startNode()]);
  t.after(() => Promise.all([one.stop(), other.stop()]));
  await one.sh("echo private > /etc/marker");
  assert.equal(readFileSync(one.hostPath("/etc/marker"), "utf8"), "private\n");
  assert.equal((await other.run("test -e /etc/marker")).code, 1);
  for (const path of ["/usr", "/dev", "/opt/repository", "/opt/images", "/sys/kernel", "/proc/sys/vm/swappiness"])
    assert.equal((await one.run(`test -e ${path} && test ! -w ${path}`)).code, 0, path);
  assert.doesNotMatch(await one.sh("ip link"), /link-netns/);
  assert.doesNotMatch(await one.sh("cat /proc/self/cgroup"), /:\/./);
});

const OWNER = `import { startNode } from "./test/cluster/node/kube-node.ts";
process.stdout.write((await startNode()).folder);
process.stdin.on("data", () => { throw new Error("a failed test"); });`;

for (const end of ["SIGINT", "SIGKILL", "an exception"]) {
  test(`a node is removed after ${end} in its owner`, async (t) => {
    const before = hostState("etcd-ts-node-none");
    const args = ["--input-type=module", "--eval", OWNER];
    const owner = spawn("setpriv", ["--pdeathsig=KILL", process.execPath, ...args], {
      cwd: repository,
      detached: true,
    });
    t.after(() => owner.kill());
    const folder = String(await once(owner.stdout, "data"));
    const changes = (): string[] => hostChanges({ before, after: hostState(basename(folder)) });
    assert.match(changes().join("\n"), /^\+ \/sys\/fs\/cgroup\/pids\//m);
    // Signals the process group, as a terminal does.
    if (end.startsWith("SIG")) process.kill(-owner.pid!, end);
    else owner.stdin.write("fail");
    await until(() => !existsSync(folder), "the node is removed", 180_000);
    assert.deepEqual(changes(), []);
  });
}
