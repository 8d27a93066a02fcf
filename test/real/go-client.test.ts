/**
 * Programs on etcd's own Go client. Its locks, elections, STM, queues, watches and naming give the same results on real
 * etcd and on ours, and keep working while our members restart. Needs Go; the comparison needs real etcd.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, describe, it } from "node:test";
import { LocalCluster } from "../support/local-cluster.ts";
import { until } from "../support/until.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { missing, OUR_ETCD, reference, repository, run, startMember, temporaryFolder } from "./reference.ts";

const folder = temporaryFolder("go-client");
after(folder.remove);
const program = join(folder.path, "clientv3");
const built = run(["go", "build", "-C", join(repository, "test/real/go/clientv3"), "-o", program, "."]);
const noGo = built.code === 0 ? false : `the Go program was not built: ${built.stderr}`;

/** What the program prints on an empty member of this kind. */
async function situations(name: string, command: readonly string[]): Promise<string> {
  const member = await startMember({ command, dataDir: join(folder.path, name) });
  try {
    const { code, stdout, stderr } = run([program, "situations", member.endpoint]);
    assert.equal(code, 0, `${name}\n${stdout}${stderr}`);
    return stdout;
  } finally {
    await member.stop("SIGKILL");
  }
}

describe("etcd's Go client", { skip: noGo }, () => {
  it("coordinates programs on ours as on real etcd", { skip: missing("etcd") }, async () => {
    const theirs = await situations("theirs", [reference("etcd")!]);
    assert.equal(theirs.split("\n").at(-2), "servers: 2 2");
    assert.equal(await situations("ours", OUR_ETCD), theirs);
  });

  it("keeps its watch, lease and queue positions while authentication changes, and other clients get no event", async () => {
    const args = ["--auth-token-ttl=2", "--bcrypt-cost=4"];
    const member = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, "auth"), args });
    try {
      const { stdout, stderr } = run([program, "auth", member.endpoint]);
      const lines = [
        "enabled",
        "stranger: ended: rpc error: code = PermissionDenied desc = etcdserver: permission denied",
        "anonymous: ended: rpc error: code = InvalidArgument desc = etcdserver: user name is empty",
        ...["user deleted", "password set", "token expired", "disabled", "enabled again"],
        ...["waiters: <nil> <nil> <nil>", "leader: app", "lease: true", ""],
      ];
      assert.equal(stdout + stderr, lines.join("\n"));
    } finally {
      await member.stop("SIGKILL");
    }
  });

  it("keeps its lock, caches and watch while three members of ours restart one by one", async () => {
    const cluster = await ProcessCluster.start(["ours", "ours", "ours"]);
    const child = spawn(program, ["restarts", ...cluster.endpoints], { stdio: ["pipe", "pipe", "inherit"] });
    try {
      const ended = once(child, "close");
      const lines: string[] = [];
      const output = createInterface(child.stdout).on("line", (line) => lines.push(line));
      await Promise.race([once(output, "line"), ended]);
      for (const member of cluster.members) await cluster.restart(member, member.name === "m1" ? "SIGKILL" : "SIGTERM");
      child.stdin.end();
      assert.deepEqual(await ended, [0, null], lines.join("\n"));
      assert.match(lines.join("\n"), /^works\nwritten: [1-9]\d*$/);
    } finally {
      child.kill("SIGKILL");
      await cluster.close();
    }
  });

  it("leaves a member that sends it away if it has other endpoints, and is served there if it has none", async () => {
    const cluster = await LocalCluster.start(3, { heartbeatIntervalMs: 100, electionTimeoutMs: 3000 });
    const endpoints = cluster.members.map(({ clientUrl }) => clientUrl);
    const child = spawn(program, ["moves", ...endpoints], { stdio: ["pipe", "pipe", "inherit"] });
    try {
      const ended = once(child, "close");
      const lines: string[] = [];
      const output = createInterface(child.stdout).on("line", (line) => lines.push(line));
      await Promise.race([once(output, "line"), ended]);
      const { shedder, member } = cluster.members[0]!.server!.running;
      const connections = (): number => [...shedder.connections].length;
      // One watch stream of each of the three clients.
      assert.deepEqual([connections(), member.hub.streamCount], [3, 3]);
      shedder.start();
      await until(() => connections() === 2, "the spread client has left");
      await until(() => lines.filter((line) => line === "idle: resumed").length === 2, "the idle watch was tried");
      await until(() => member.hub.streamCount === 2, "only the pinned watches are left");
      assert.equal(connections(), 2, "the spread client's redial is held");
      shedder.stop();
      await until(() => connections() === 3, "the spread client is back");
      child.stdin.end();
      assert.deepEqual(await ended, [0, null], lines.join("\n"));
      assert.deepEqual(lines.filter((line) => !line.startsWith("idle: resumed")).sort(), [
        "idle: 3 watch streams",
        "pinned: 1 watch streams, most calls were sent once: true",
        "spread: 4 watch streams",
        "works",
      ]);
    } finally {
      child.kill("SIGKILL");
      await cluster.close();
    }
  });
});
