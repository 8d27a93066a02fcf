/** Three members under load with a continuous backup: replaces their release, and checks the data and the archive. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import type { Catalog } from "../../src/recovery/backup/archive/catalog.ts";
import type { ProcessMember } from "../real/process-cluster.ts";
import { untilArchived } from "../support/archived-revision.ts";
import { type Data, readData } from "./expected-data.ts";
import { type Release, THIS_TREE } from "./past-releases.ts";
import { ReleaseCluster, ROOT, run } from "./release-cluster.ts";
import { Workload } from "./workload.ts";

export class LiveCluster {
  readonly cluster: ReleaseCluster;
  readonly workload: Workload;
  readonly #test: TestContext;
  readonly #archive: string;

  private constructor(test: TestContext, cluster: ReleaseCluster) {
    this.cluster = cluster;
    this.workload = new Workload(cluster.members.map(({ url }) => url));
    this.#test = test;
    this.#archive = pathToFileURL(join(cluster.processes.folder, "archive")).href;
  }

  static async start(test: TestContext, release: Release): Promise<LiveCluster> {
    const live = new LiveCluster(test, await ReleaseCluster.plan(3));
    test.after(async () => {
      await live.workload.close();
      await live.cluster.close();
    });
    for (const member of live.cluster.members) live.#start(member, release);
    for (const member of live.cluster.members) await live.cluster.healthy(member);
    await live.workload.start();
    return live;
  }

  /** Changes users and leases, and resolves to a revision after that which the archive has. */
  async restorePoint(): Promise<number> {
    // A backup that has just been turned on begins with its first base.
    await untilArchived(this.#archive, this.workload.expected.revision);
    const revision = await this.workload.rotate();
    await untilArchived(this.#archive, revision);
    return revision;
  }

  /**
   * Restarts one member at a time with this tree. Each release leads the mixed cluster once, and the last member is
   * the leader when it stops. Resolves to a restore point of the mixed cluster.
   */
  async upgrade(): Promise<number> {
    const [first, second, last] = this.cluster.members as [ProcessMember, ProcessMember, ProcessMember];
    await this.#replace(first);
    await this.cluster.makeLeader(first);
    await this.restorePoint();
    await this.#replace(second);
    await this.cluster.makeLeader(last);
    const mixed = await this.restorePoint();
    await this.#replace(last);
    await this.restorePoint();
    return mixed;
  }

  /**
   * Pauses the writer, and checks the watcher and every member. Then this tree must verify the archive, and restore the
   * given revisions and the newest state.
   */
  async check(revisions: readonly number[]): Promise<void> {
    const { expected } = this.workload;
    await this.workload.pause();
    await this.#checkMembers();
    await untilArchived(this.#archive, expected.revision);
    const backup = (...args: string[]): Promise<string> => run(THIS_TREE, "etcdutl", "backup", ...args, this.#archive);
    const { histories } = JSON.parse(await backup("list", "-w=json")) as Catalog;
    const ends = histories.map(({ periods }) => periods.map(({ to }) => to.revision));
    assert.deepEqual(ends, [[expected.revision]], "the archive has one history without a gap");
    await backup("verify", "--replay");
    for (const revision of [...revisions, undefined]) {
      const target = revision === undefined ? [] : [`--to-revision=${revision}`];
      const data = await restoredData(THIS_TREE, ["backup", "restore", this.#archive, "--bump-revision=0", ...target]);
      assert.deepEqual(data, expected.at(revision ?? expected.revision));
    }
    const restored = [...revisions, expected.revision].join(", ");
    this.#test.diagnostic(`restored revisions ${restored}; ${this.workload.retries} retries so far`);
    this.workload.resume();
  }

  /** Saves a snapshot with `release` under load. Resolves to a check that this tree restores it. */
  async saveSnapshot(release: Release): Promise<() => Promise<void>> {
    const path = join(this.cluster.processes.folder, "snapshot.db");
    const earliest = await this.workload.rotate();
    const member = this.cluster.members[0]!;
    // A snapshot is no linearizable read, so the member has to catch up first.
    await this.cluster.healthy(member);
    const connection = [`--endpoints=${member.url}`, `--user=${ROOT.username}:${ROOT.password}`];
    await run(release, "etcdctl", ...connection, "--dial-timeout=1m", "--command-timeout=1m", "snapshot", "save", path);
    await this.workload.progress();
    return async () => {
      const data = await restoredData(THIS_TREE, ["snapshot", "restore", path, "--bump-revision=0"]);
      assert.ok(data.revision >= earliest, `the snapshot has revision ${data.revision}, not ${earliest} or later`);
      assert.deepEqual(data, this.workload.expected.at(data.revision));
    };
  }

  #start(member: ProcessMember, release: Release): void {
    // 0.1.0 has no continuous backup.
    this.cluster.start(member, release, release.version === "0.1.0" ? [] : [`--backup-url=${this.#archive}`]);
  }

  async #replace(member: ProcessMember): Promise<void> {
    assert.equal(member.unexpectedEnd, undefined, this.cluster.log(member).slice(-3000));
    await this.cluster.processes.stop(member, "SIGTERM");
    await this.workload.progress();
    this.#start(member, THIS_TREE);
    await this.cluster.healthy(member);
  }

  async #checkMembers(): Promise<void> {
    const { expected } = this.workload;
    const hashes = new Set<string>();
    for (const member of this.cluster.members) {
      const client = this.cluster.client(member);
      assert.deepEqual(await readData(client), expected.at(expected.revision));
      assert.deepEqual(await client.maintenance.alarms(), []);
      const { hash, compactRevision } = await client.maintenance.hashKv({ revision: expected.revision });
      hashes.add(`${hash} since ${compactRevision}`);
    }
    assert.equal(hashes.size, 1, `the members' hashes differ: ${[...hashes].join(", ")}`);
  }
}

/** Restores one member with the release's etcdutl, and reads all that the release then serves. */
async function restoredData(release: Release, restore: readonly string[]): Promise<Data> {
  const cluster = await ReleaseCluster.plan(1);
  const member = cluster.members[0]!;
  const { name, dataDir, address } = member;
  try {
    const peers = [`--initial-cluster=${name}=${address.peerUrl}`, `--initial-advertise-peer-urls=${address.peerUrl}`];
    await run(release, "etcdutl", ...restore, `--name=${name}`, `--data-dir=${dataDir}`, ...peers);
    cluster.start(member, release);
    await cluster.healthy(member);
    assert.ok((await cluster.client(member).auth.status()).enabled);
    return await readData(cluster.client(member));
  } finally {
    await cluster.close();
  }
}
