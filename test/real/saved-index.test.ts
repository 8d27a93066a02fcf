/** Real etcd ignores a saved index, and whatever it writes makes that index stale. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { type Kind, ProcessCluster } from "./process-cluster.ts";
import { etcdctl, missing, mustRun } from "./reference.ts";

const options = { skip: missing("etcd", "etcdctl", "bbolt"), timeout: 240_000 };
/** Enough data for the member to save its index. */
const MEBIBYTES = 130;

test("a saved index serves the next start, but not after etcd has run in between", options, async () => {
  const cluster = await ProcessCluster.start(["ours"]);
  const member = cluster.members[0]!;
  const saved = join(member.dataDir, "member/saved-index");
  const keys = (): string =>
    etcdctl(member.url, "get", "--prefix", "small/", "-w", "fields").replace(/"RaftTerm.*/, "");
  /** Resolves to the log of the start. */
  const becomes = async (kind: Kind): Promise<string> => {
    const before = [await cluster.hashes(), keys()];
    await cluster.stop(member, "SIGTERM");
    assert.ok(existsSync(saved));
    const logged = cluster.log(member).length;
    member.kind = kind;
    cluster.spawn(member, "existing");
    await cluster.ready();
    assert.deepEqual([await cluster.hashes(), keys()], before);
    return cluster.log(member).slice(logged);
  };
  try {
    for (let i = 0; i < MEBIBYTES; i++)
      await member.admin.put({ key: utf8(`large/${i}`), value: new Uint8Array(1 << 20) });
    for (const key of ["a", "b", "a"]) etcdctl(member.url, "put", `small/${key}`, "ours");
    assert.match(await becomes("ours"), /loaded the saved index/);
    // This put reuses pages that the saved index lists as free.
    etcdctl(member.url, "put", "small/c", "loaded");
    await becomes("real");
    etcdctl(member.url, "del", "small/a");
    etcdctl(member.url, "put", "small/d", "etcd");
    assert.match(await becomes("ours"), /the saved index is ignored.*the database has changed/);
    assert.equal(existsSync(saved), false);
    await cluster.stop(member, "SIGTERM");
    assert.match(mustRun("bbolt", "check", join(member.dataDir, "member/snap/db")), /OK/);
    assert.equal((await etcdutl("verify", member.dataDir)).code, 0);
  } finally {
    await cluster.close();
  }
});
