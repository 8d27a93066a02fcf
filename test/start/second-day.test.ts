/** The command and the flags behind the Helm chart's scale-down, users and first start, with real processes. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { ProcessCluster, type ProcessMember } from "../real/process-cluster.ts";
import { repository } from "../support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { until } from "../support/until.ts";

const LIMIT_MS = 120_000;

class Site {
  flags: readonly string[] = [];
  readonly cluster: ProcessCluster = ProcessCluster.empty({
    flags: ["--initial-cluster-state=auto"],
    flagsOf: () => this.flags,
  });
  readonly passwordFile: string = this.file("password", "two words\r\n");

  static async of(t: TestContext, count: number): Promise<Site> {
    const site = new Site();
    t.after(() => site.cluster.close());
    for (let i = 0; i < count; i++) await site.cluster.plan("ours");
    return site;
  }

  file(name: string, text?: string): string {
    const path = join(this.cluster.folder, name);
    if (text !== undefined) writeFileSync(path, text);
    return path;
  }

  async start(members: readonly ProcessMember[], wiped: readonly ProcessMember[] = []): Promise<void> {
    await Promise.all(members.map((member) => this.cluster.stop(member, "SIGKILL")));
    for (const { dataDir } of wiped) rmSync(dataDir, { recursive: true });
    for (const member of members) this.cluster.spawn(member, "new");
  }

  /** As root, through the first member. Resolves to the exit code, a space and the output. */
  etcdctl(...args: string[]): Promise<string> {
    const env = { ETCDCTL_ENDPOINTS: this.cluster.members[0]!.url, ETCDCTL_ROOT_PASSWORD_FILE: this.passwordFile };
    // A login on a busy machine can outlast the default 2 s. A shrink retries by itself.
    if (args[1] !== "shrink") args.push("--dial-timeout=30s", "--command-timeout=30s");
    return new Promise((resolve) =>
      execFile(process.execPath, [join(repository, "dist/cli/etcdctl.js"), ...args], { env }, (error, out, err) =>
        resolve(`${error?.code ?? 0} ${out}${err}`),
      ),
    );
  }

  async ready(): Promise<void> {
    for (const { url } of this.cluster.members) await firstResponse(`${url}/version`);
  }

  async exits(member: ProcessMember, reason: RegExp): Promise<void> {
    await until(() => member.process === undefined, `${member.name} exits`, LIMIT_MS);
    assert.match(this.cluster.log(member).split("--- starts").at(-1)!, reason);
  }

  shrink(size: number, ...flags: string[]): Promise<string> {
    const urls = this.cluster.members.map(({ address }) => address.peerUrl);
    return this.etcdctl(
      "member",
      "shrink",
      ...(flags.some((flag) => flag.startsWith("--keep=")) ? [] : [`--keep=${urls.slice(0, size).join()}`]),
      `--remove=${urls.slice(size).join()}`,
      ...flags,
    );
  }
}

async function firstResponse(url: string, request: RequestInit = {}): Promise<string> {
  for (const signal = AbortSignal.timeout(LIMIT_MS); !signal.aborted; await delay(20)) {
    const response = await fetch(url, { ...request, signal }).catch(() => undefined);
    if (response !== undefined) return response.text();
  }
  return assert.fail(`no response from ${url}`);
}

describe("day-two operations of a StatefulSet", { concurrency: 2, skip: SKIP_WITHOUT_PROGRAM }, () => {
  test("a cluster shrinks only when that is safe, and grows again over the removed member's data", async (t) => {
    const site = await Site.of(t, 3);
    const { members } = site.cluster;
    const [first, second, last] = members as [ProcessMember, ProcessMember, ProcessMember];
    const incarnate = (name: string): void => {
      site.flags = [
        `--join-incarnation=${name}`,
        `--auth-root-password-file=${site.passwordFile}`,
        "--join-user=root",
        `--join-password-file=${site.passwordFile}`,
      ];
    };
    incarnate("a");
    await site.start(members);
    const put = { method: "POST", body: '{"key":"YQ=="}' };
    for (const text of await Promise.all(members.map(({ url }) => firstResponse(`${url}/v3/kv/put`, put))))
      assert.match(text, /user name is empty/);
    assert.match(await site.shrink(2, "--user=root:wrong"), /^1 .*authentication failed/);

    await site.cluster.stop(second, "SIGTERM");
    assert.match(await site.shrink(2, "--wait=0"), /^1 .*must be healthy voters: m1 .*no member was removed/s);
    await site.start([second]);
    await site.ready();
    const lastId = /(\w+), started, m2/.exec(await site.etcdctl("member", "list"))![1]!;
    assert.match(await site.shrink(2), new RegExp(`^0 .*Removed m2 \\(${lastId.replace(/^0+/, "")}\\)`, "s"));
    assert.match(await site.shrink(2), /^0 No member of --remove/);
    await site.start([last]);
    await site.exits(last, /stays out.*another --join-incarnation/);

    incarnate("b");
    await site.start([last]);
    await site.ready();
    // A stopping leader transfers its leadership, so the new leader is among the members that leave.
    await site.cluster.stop(first, "SIGTERM");
    await site.start([first]);
    assert.match(await site.shrink(1), /^0 .*Moved the leadership to m0.*Removed.*Removed/s);
    for (const member of [second, last]) await site.exits(member, /removed/);

    // The only member loses its volume. The removed members' data must neither return nor block the restore.
    await site.etcdctl("put", "key", "after the removals");
    await site.etcdctl("snapshot", "save", site.file("saved.db"));
    incarnate("c");
    site.flags = [...site.flags, `--initial-cluster-from-snapshot=${site.file("saved.db")}`];
    await site.start(members, [first]);
    await site.ready();
    assert.equal(await site.etcdctl("get", "key"), "0 key\nafter the removals\n");
    assert.deepEqual(readdirSync(join(last.dataDir, "set-aside")), ["1"]);
    assert.ok(existsSync(join(last.dataDir, "set-aside/1/member/snap/db")));
    for (const member of members) assert.doesNotMatch(site.cluster.log(member), /two words/);
  });

  test("a snapshot starts only one cluster, and a backup takes precedence over it", async (t) => {
    const site = await Site.of(t, 2);
    const { members } = site.cluster;
    const snapshot = site.file("saved.db");
    await site.start(members);
    await site.ready();
    await site.etcdctl("put", "key", "old");
    assert.match(await site.etcdctl("user", "add", "root", "--no-password"), /^0/);
    await site.etcdctl("snapshot", "save", snapshot);

    site.flags = [`--initial-cluster-from-snapshot=${site.file("text.db", "no snapshot")}`];
    await site.start(members, members);
    await site.exits(members[0]!, /cannot start a new cluster: --initial-cluster-from-snapshot/);

    const fromSnapshot = [
      `--initial-cluster-from-snapshot=${snapshot}`,
      `--auth-root-password-file=${site.passwordFile}`,
    ];
    const withBackup = [...fromSnapshot, `--backup-url=${site.file("archive")}`, "--initial-cluster-from-backup"];
    site.flags = withBackup;
    await site.start(members);
    await site.ready();
    assert.match(await site.etcdctl("get", "key", "--user="), /user name is empty/);
    assert.equal(await site.etcdctl("put", "key", "new", "--prev-kv"), "0 OK\nkey\nold\n");
    const writtenSeconds = Date.now() / 1000;
    const isArchived = async (): Promise<boolean> => {
      await site.etcdctl("put", "tick", "tock");
      const pages = await Promise.all(members.map(({ url }) => firstResponse(`${url}/metrics`)));
      return pages.some(
        (page) => Number(/^etcd_ts_backup_restorable_timestamp_seconds (.*)$/m.exec(page)?.[1]) > writtenSeconds,
      );
    };
    await until(isArchived, "the key is archived", LIMIT_MS);

    site.flags = fromSnapshot;
    await site.start(members, members);
    await site.exits(members[0]!, /has already started from.*rm \S+saved.db.restored/);
    rmSync(`${snapshot}.restored`);
    site.flags = withBackup;
    await site.start(members);
    await site.ready();
    assert.equal(await site.etcdctl("get", "key"), "0 key\nnew\n");
  });

  test("members on the volumes of an older cluster do not serve beside a newer one", async (t) => {
    const site = await Site.of(t, 3);
    const { cluster } = site;
    const [first, ...old] = cluster.members as [ProcessMember, ProcessMember, ProcessMember];
    site.flags = ["--join-incarnation=a"];
    await site.start(cluster.members);
    await site.ready();
    for (const member of cluster.members) await cluster.stop(member, "SIGKILL");
    rmSync(first.dataDir, { recursive: true });
    cluster.spawn(first, "new", [first]);
    await firstResponse(`${first.url}/version`);
    await site.etcdctl("put", "key", "new");

    await site.start(old);
    await until(() => old.some(({ process }) => process === undefined), "an old member exits", LIMIT_MS);
    await site.exits(old.find(({ process }) => process === undefined)!, /another cluster.*\(m0\).*empty volumes/);
    for (const { url } of old) await assert.rejects(fetch(`${url}/version`, { signal: AbortSignal.timeout(2000) }));

    await site.start(old, old);
    await site.ready();
    for (const { url } of old)
      assert.match(await firstResponse(`${url}/v3/kv/range`, { method: "POST", body: '{"key":"a2V5"}' }), /bmV3/);
  });

  test("a lone empty member founds no cluster beside one at its search URLs that never dials it", async (t) => {
    const site = await Site.of(t, 3);
    const { cluster } = site;
    const [empty, running, absent] = cluster.members as [ProcessMember, ProcessMember, ProcessMember];
    site.flags = [`--initial-cluster-search-urls=${running.address.peerUrl},${absent.address.peerUrl}`];
    cluster.spawn(running, "new", [running]);
    await firstResponse(`${running.url}/version`);
    cluster.spawn(empty, "new", [empty]);
    const decision = /starting a new cluster|no cluster that responds is its own|joining the cluster/;
    await until(() => decision.test(cluster.log(empty)), "it decides", LIMIT_MS);
    assert.doesNotMatch(cluster.log(empty), /starting a new cluster/);
  });

  test("an unreachable cluster fails a shrink, unless the size does not decrease; bad input is named", async (t) => {
    const site = await Site.of(t, 2);
    for (const [flag, expected] of [
      ["--size-file=", /^1 .*cannot shrink/],
      [`--size-file=${site.file("two", "2")}`, /^1 .*cannot shrink/],
      [`--size-file=${site.file("one", "1\n")}`, /^0 Skipped/],
      [`--size-file=${site.file("absent")}`, /^0 Skipped/],
      [`--size-file=${site.file("word", "one")}`, /does not hold a number/],
      ["--keep=m0", /--keep needs peer URLs/],
      ["--keep=", /--keep needs peer URLs/],
      [`--keep=${site.cluster.members[1]!.address.peerUrl}`, /in both/],
    ] as const)
      assert.match(await site.shrink(1, "--wait=0", "--command-timeout=200ms", flag), expected);
    const member = site.cluster.members[0]!;
    for (const [password, reason] of [
      ["\n", /is empty/],
      ["x".repeat(73), /exceeds 72 bytes/],
    ] as const) {
      site.flags = [`--auth-root-password-file=${site.file("bad", password)}`];
      await site.start([member]);
      await site.exits(member, reason);
    }
  });
});
