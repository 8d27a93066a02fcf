/** Each kind of damage heals with no operator, under a kube-apiserver that is never restarted. */
import assert from "node:assert/strict";
import {
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NodeFileSystem } from "../../../src/base/io/node/file-system.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { listArchive } from "../../../src/recovery/backup/archive/catalog.ts";
import { openArchive } from "../../../src/recovery/backup/open-archive.ts";
import { claimDirectory } from "../../../src/recovery/markers/member-record.ts";
import { poller } from "../../support/until.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "../process-cluster.ts";
import { absent, missing } from "../reference.ts";
import { ControlPlane } from "./control-plane.ts";

const skip = absent("kube-apiserver", "kubectl") || missing("etcd");
const LIMIT_MS = 240_000;
const PAGE_BYTES = 4096;
const BALANCE = "balance=1000";

const databaseOf = ({ dataDir }: ProcessMember): string => join(dataDir, "member/snap/db");

/** Calls `change` for each place in the file that holds the text, and writes what it returns. */
function overwrite(path: string, text: string, change: (at: number) => [Uint8Array, number]): void {
  const bytes = readFileSync(path);
  const file = openSync(path, "r+");
  let places = 0;
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1), places++) {
    const [patch, position] = change(at);
    writeSync(file, patch, 0, patch.length, position);
  }
  closeSync(file);
  assert.ok(places > 0, `${path} holds ${text}`);
}

const flipIn = (path: string): void => overwrite(path, BALANCE, (at) => [Buffer.from("9"), at + "balance=".length]);
const flipValue = (member: ProcessMember): void => flipIn(databaseOf(member));
const cutDatabase = (member: ProcessMember): void => truncateSync(databaseOf(member), 3 * PAGE_BYTES);
const deleteFolder = ({ dataDir }: ProcessMember): void => rmSync(dataDir, { recursive: true });

const allowMoreRepairs = ({ dataDir }: ProcessMember): void => rmSync(join(dataDir, "set-aside/repairs.json"));

function zeroPage(member: ProcessMember): void {
  overwrite(databaseOf(member), BALANCE, (at) => [new Uint8Array(PAGE_BYTES), at - (at % PAGE_BYTES)]);
}

function flipLog({ dataDir }: ProcessMember): void {
  const folder = join(dataDir, "member/wal");
  flipIn(join(folder, readdirSync(folder).findLast((name) => name.endsWith(".wal"))!));
}

const eventually = poller({ limitMs: LIMIT_MS, intervalMs: 500 });

/** A cluster whose last member is damaged again and again. Its API server keeps the objects of one resource here. */
class Victim {
  readonly cluster: ProcessCluster;
  readonly resource: "configmaps" | "podtemplates";
  readonly #flags: string[];
  readonly #names: string[] = [];
  #attempts = 0;
  plane!: ControlPlane;
  backupUrl: string | undefined;

  constructor(resource: Victim["resource"]) {
    this.resource = resource;
    this.#flags = ["--scrub-interval=2s"];
    // A stalled machine must not move the leadership.
    const flagsOf = (at: number): string[] => (this.cluster.members[at]!.kind === "ours" ? this.#flags : []);
    this.cluster = ProcessCluster.empty({
      flags: ["--election-timeout=3000", "--snapshot-count=10", "--snapshot-catchup-entries=5"],
      flagsOf,
    });
  }

  get member(): ProcessMember {
    return this.cluster.members.at(-1)!;
  }

  async start(kinds: readonly Kind[], flags: readonly string[], laterFlags: readonly string[]): Promise<void> {
    this.#flags.push(...flags);
    for (const kind of kinds) await this.cluster.plan(kind);
    for (const member of this.cluster.members) this.cluster.spawn(member, "new");
    await this.cluster.moveLeader(this.cluster.members[0]!, LIMIT_MS);
    this.#flags.push(...laterFlags);
  }

  /** An object with the balance, and enough entries after it for a snapshot. */
  async write(): Promise<void> {
    await eventually("a write succeeds", () => {
      const metadata = { name: `object-${this.#attempts++}`, annotations: { account: BALANCE } };
      const template = { spec: { containers: [{ name: "c", image: "i" }] } };
      const kind = this.resource === "configmaps" ? { kind: "ConfigMap" } : { kind: "PodTemplate", template };
      const object = JSON.stringify({ apiVersion: "v1", metadata, ...kind });
      const { code } = this.plane.kubectl(["create", "--validate=false", "-f", "-"], object);
      return code === 0 && this.#names.push(metadata.name) > 0;
    });
    await using client = new EtcdClient({ endpoints: this.cluster.members[0]!.url, timeoutMs: LIMIT_MS });
    for (let i = 0; i < 12; i++) await client.put("filler", "x".repeat(300));
    const { revision } = await this.cluster.hashes(LIMIT_MS);
    if (this.backupUrl === undefined) return;
    const archive = await openArchive(this.backupUrl, { mayBeMissing: true });
    const isShipped = async (): Promise<boolean> =>
      (await listArchive(archive)).histories.some(({ periods }) => (periods.at(-1)?.to.revision ?? 0) >= revision);
    await eventually("the backup has the writes", isShipped).finally(() => archive.close());
  }

  async whileStopped(damage: (member: ProcessMember) => unknown): Promise<void> {
    await this.cluster.stop(this.member, "SIGTERM");
    await damage(this.member);
    this.cluster.spawn(this.member, "new");
  }

  /** `method`: undefined if the start is that of a wiped member. */
  async heals(method: string | undefined, id: "same ID" | "new ID", damage: () => unknown): Promise<void> {
    const { cluster, member } = this;
    await this.write();
    await cluster.ready(LIMIT_MS);
    const [oldId, logged] = [member.id, cluster.log(member).length];
    const log = (): string => cluster.log(member).slice(logged);
    await damage();
    const repaired = method === undefined ? "--- starts" : `"repaired this member","method":"${method}"`;
    const isHealed = (): boolean => {
      assert.equal(member.unexpectedEnd, undefined, log().slice(-3000));
      return (
        log().includes(repaired) && (method === "memory" || log().split(repaired)[1]!.includes("ready to serve client"))
      );
    };
    await eventually(`it is repaired by ${method}`, isHealed, log);
    await cluster.ready(LIMIT_MS);
    assert.equal(member.id === oldId ? "same ID" : "new ID", id);
    await using client = new EtcdClient({ endpoints: member.url, timeoutMs: LIMIT_MS });
    for (const name of this.#names) {
      const stored = await client.get(`/registry/${this.resource}/default/${name}`);
      assert.ok(Buffer.from(stored?.valueBytes ?? []).includes(BALANCE), `${name} is intact`);
    }
  }

  async rollBack(): Promise<void> {
    const copy = `${this.member.dataDir}.copy`;
    await this.whileStopped((member) => {
      allowMoreRepairs(member);
      cpSync(member.dataDir, copy, { recursive: true });
    });
    await this.cluster.ready(LIMIT_MS);
    await this.write();
    await this.whileStopped((member) => {
      deleteFolder(member);
      renameSync(copy, member.dataDir);
      // Imitates a volume snapshot, which keeps its inodes. On a recognizable copy the member would simply catch up.
      return claimDirectory({ fileSystem: new NodeFileSystem(), dirs: { root: member.dataDir } });
    });
  }

  async rollBackDatabase(): Promise<void> {
    const copy = `${this.member.dataDir}.db`;
    await this.whileStopped((member) => cpSync(databaseOf(member), copy));
    await this.cluster.ready(LIMIT_MS);
    await this.write();
    await this.whileStopped((member) => renameSync(copy, databaseOf(member)));
  }

  async requireListed(): Promise<void> {
    const hasAll = (listed: string): boolean => this.#names.every((name) => listed.includes(`/${name}\n`));
    await this.plane.until("every acknowledged write is listed", ["get", this.resource, "-o", "name"], hasAll);
    assert.equal(new Set((await this.cluster.hashes(LIMIT_MS)).hashes).size, 1);
  }
}

test("damaged disks under Kubernetes", { skip, concurrency: true }, async (t) => {
  const [three, lone] = [new Victim("configmaps"), new Victim("podtemplates")];
  let plane: ControlPlane | undefined;
  t.after(async () => {
    await plane?.close();
    await Promise.all([three.cluster.close(), lone.cluster.close()]);
  });
  lone.backupUrl = `file://${lone.cluster.folder}/backup`;
  const auto = "--initial-cluster-state=auto";
  await three.start(["real", "ours", "ours"], [], [auto]);
  await lone.start(["ours"], [auto, `--backup-url=${lone.backupUrl}`, "--initial-cluster-from-backup"], []);
  plane = await ControlPlane.start({
    folder: join(three.cluster.folder, "plane"),
    etcdServers: three.cluster.endpoints,
    args: [`--etcd-servers-overrides=/podtemplates#${lone.member.url}`],
    withoutControllers: true,
  });
  await plane.until("the namespace exists", ["get", "namespace", "default"], () => true);
  three.plane = lone.plane = plane;

  /**
   * After the folder was deleted the WAL does not reach back to the first entry, so the database comes from `source`.
   */
  const story = async (victim: Victim, source: string, replacement: string, running: string): Promise<void> => {
    await victim.heals("log", "same ID", () => victim.whileStopped(flipValue));
    await victim.heals(running, "same ID", () => zeroPage(victim.member));
    await victim.heals(undefined, "new ID", () => victim.whileStopped(deleteFolder));
    await victim.heals(source, "same ID", () => victim.whileStopped(cutDatabase));
    await victim.heals(replacement, "new ID", () => victim.whileStopped(flipLog));
    await victim.heals(replacement, "new ID", () => victim.rollBack());
    await victim.heals("outdated", "same ID", () => victim.rollBackDatabase());
    await victim.requireListed();
  };
  await Promise.all([
    t.test("one member of three, under an etcd leader", async () => {
      await story(three, "peer", "rejoin", "log");
      await three.heals("rejoin", "new ID", () => deleteFolder(three.member));
      await three.requireListed();
      assert.equal((await three.cluster.ready(LIMIT_MS)).kind, "real");
    }),
    t.test("the only member, with a backup", () => story(lone, "backup", "restore", "memory")),
  ]);
});
