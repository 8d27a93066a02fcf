/** `etcdctl lock` and `elect` notice when they no longer hold their key. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, type TestContext, test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { type Etcd, startEtcd } from "../../src/start/index.ts";
import { etcdPart } from "../support/etcd-part.ts";
import { repository } from "../support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";

const options = { skip: SKIP_WITHOUT_PROGRAM, timeout: 30_000 };

const onLinux = { ...options, skip: options.skip || (process.platform !== "linux" && "needs /proc") };

const LOSSES = {
  deleted: (_etcd: Etcd, client: EtcdClient, key: string) => client.delete(key),
  revoked: (_etcd: Etcd, client: EtcdClient, key: string) => client.leases.revoke(BigInt(`0x${key.split("/")[1]}`)),
  "cut off": (etcd: Etcd) => etcd.close(),
} as const;

/** The holder must print its key first. Its output ends only when every process that inherited it has exited. */
async function afterLoss(t: TestContext, args: readonly string[], loss: keyof typeof LOSSES): Promise<string> {
  await using etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  t.after(() => client.close());
  const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${etcd.clientUrl}`];
  const child = spawn(process.execPath, [...program, ...args], { stdio: ["ignore", "pipe", "pipe"] });
  t.after(() => child.kill("SIGKILL"));
  const [first] = await once(child.stdout, "data");
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  await LOSSES[loss](etcd, client, String(first).split("\n")[0]!);
  const [stdout, stderr, [code]] = await ended;
  return `${code} ${stdout.trim()}|${etcdPart(stderr).trim().split("\n").at(-1)}`;
}

const ENDED = "Error: lock lost, so the command was ended";
/** The shell's child prints the key, so that it is known to run. */
const locked = (traps: string): string[] => [
  ...["lock", "--ttl=2", "--", "job", "sh", "-c"],
  `${traps}; sh -c 'echo $ETCD_LOCK_KEY; exec sleep 60' & wait`,
];

// These tests run concurrently, since two of them wait for two seconds.
describe("a lost lock", { concurrency: true }, () => {
  test(
    "lock terminates its command and that command's children, and fails although the command exits with 0",
    options,
    async (t) => {
      const outcome = await afterLoss(t, locked("trap 'echo cleaned; exit 0' TERM"), "revoked");
      assert.equal(outcome, `1 cleaned|${ENDED}: session expired`);
    },
  );

  test("lock kills a command that ignores SIGTERM", options, async (t) => {
    assert.equal(await afterLoss(t, locked("trap '' TERM"), "deleted"), `1 |${ENDED}: its key was deleted`);
  });

  test("lock terminates a descendant whose parent has exited", onLinux, async (t) => {
    const script = "(sleep 60 &); (trap '' TERM; sleep 60 &); echo $ETCD_LOCK_KEY; exec sleep 60";
    const outcome = await afterLoss(t, ["lock", "--", "job", "sh", "-c", script], "deleted");
    assert.equal(outcome, `1 |${ENDED}: its key was deleted`);
  });

  test("lock spares the processes of an outer lock, whose variables its command inherits", onLinux, async (t) => {
    await using etcd = await startEtcd();
    await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    const env = { ...process.env, ETCD_LOCK_KEY: `outer/${process.pid}`, ETCD_LOCK_REV: "2" };
    const sibling = spawn("cat", { env });
    t.after(() => sibling.kill("SIGKILL"));
    const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${etcd.clientUrl}`];
    const child = spawn(process.execPath, [...program, "lock", "--", "job", "sh", "-c", "echo; exec sleep 60"], {
      env,
    });
    t.after(() => child.kill("SIGKILL"));
    await once(child.stdout, "data");
    const [[code]] = await Promise.all([once(child, "close"), client.delete({ prefix: "job/" })]);
    assert.deepEqual([code, sibling.signalCode], [1, null]);
  });

  test("lock terminates its command when no renewal has succeeded for a TTL", options, async (t) => {
    assert.equal(await afterLoss(t, locked(":"), "cut off"), `1 |${ENDED}: session expired`);
  });

  test("lock without a command, and elect, fail when their key is gone", options, async (t) => {
    assert.equal(await afterLoss(t, ["lock", "job"], "deleted"), "1 |Error: its key was deleted");
    assert.match(await afterLoss(t, ["elect", "job", "me"], "deleted"), /^1 .*Error: elect: its key was deleted$/);
    assert.match(await afterLoss(t, ["elect", "job", "me"], "revoked"), /^1 .*Error: elect: session expired$/);
  });
});
