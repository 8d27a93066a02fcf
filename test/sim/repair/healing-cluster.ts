/** A cluster whose members repair their own files. */
import { utf8 } from "../../../src/base/bytes.ts";
import { damageOf } from "../../../src/base/errors/damage-error.ts";
import { GrpcCode } from "../../../src/base/errors/grpc-code.ts";
import { KVService, PutRequest, RangeRequest, RangeResponse } from "../../../src/base/proto/generated/rpc.ts";
import { type DataDir, dataDir } from "../../../src/etcd/disk/data-dir.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import type { ClusterOptions } from "../cluster.ts";
import type { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { beginCall } from "../served-calls.ts";
import { RepairCluster } from "./repair-cluster.ts";

export const DIRS: DataDir = dataDir("data", "");
/** The cache is so small that reads go to the disk, and WAL segments are so short that the first is soon purged. */
const CONFIG = {
  backendCacheBytes: 1,
  scrubIntervalMs: 3000,
  walSegmentBytes: 32 * 1024,
  features: DEFAULT_SERVER_CONFIG.features,
};

function expectedValue(key: string): Uint8Array {
  return utf8(`value of ${key} `.repeat(25));
}

export function healing(
  options: Partial<ClusterOptions>,
  story: (cluster: HealingCluster) => Promise<void>,
): Promise<void> {
  const cluster = new HealingCluster({ seed: 1, members: 3, ...options, config: { ...CONFIG, ...options.config } });
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    await story(cluster);
  });
}

export class HealingCluster extends RepairCluster {
  /** Nodes whose process has exited, with the reason. */
  readonly exited: Map<SimulatedNode, unknown> = new Map();
  /** The method of each repair, by node. */
  readonly methods: Map<string, string[]> = new Map();
  #keys = 0;

  constructor(options: ClusterOptions) {
    super(options);
    const add = this.log.add.bind(this.log);
    this.log.add = (line) => {
      if (line.message === "repaired this member")
        this.methods.set(line.node, [...(this.methods.get(line.node) ?? []), line.fields.method as string]);
      add(line);
    };
  }

  override start(node: SimulatedNode): void {
    this.exited.delete(node);
    super.start(node);
  }

  protected override onExit(node: SimulatedNode, reason: unknown): void {
    if (damageOf(reason) === undefined) super.onExit(node, reason);
    else this.exited.set(node, reason);
  }

  /**
   * Disables the base class's checks: a member with damaged files may be removed, and its cluster may lack a majority
   * with data.
   */
  protected override onStarted(): void {}

  /** Writes a new key through one member, and reads all keys from another. */
  override write(through?: SimulatedNode): void {
    const serving = this.alive.filter(({ running }) => running!.member.isPublished);
    if (serving.length === 0) return;
    const any = (): SimulatedNode => serving[this.random.integer(serving.length)]!;
    const key = `key${this.#keys++}`;
    const request = PutRequest.encode(PutRequest.create({ key: utf8(key), value: expectedValue(key) }));
    (through ?? any()).running!.member.proposer.request(RequestField.Put, request).then(
      () => this.acknowledged.push(key),
      () => undefined,
    );
    if (this.#keys % 8 === 0) this.checkRead(any());
  }

  checkRead(node: SimulatedNode): void {
    const request = RangeRequest.create({ key: utf8("key"), rangeEnd: utf8("kez"), serializable: true });
    const call = beginCall(node, KVService.range.path, RangeRequest.encode(request));
    this.world.setTimer(500, () => {
      const { error, finished, sent } = call;
      // A learner refuses reads too.
      const isRefusal = error?.code === GrpcCode.Unavailable || error?.code === GrpcCode.FailedPrecondition;
      this.findings.check(error === undefined || isRefusal, () => `a wrong answer: ${error!.message}`);
      if (error !== undefined || !finished) return;
      for (const { key, value } of RangeResponse.decode(sent[0]!).kvs) {
        const name = Buffer.from(key).toString();
        this.findings.check(
          Buffer.from(value).equals(expectedValue(name)),
          () => `a wrong byte in ${name} of ${node.name}`,
        );
      }
    });
  }

  /** With 200 keys the WAL no longer begins with the first entry. */
  async fill(keys: number, through?: SimulatedNode): Promise<void> {
    const count = this.acknowledged.length + keys;
    const writer = this.world.setRepeating(20, () => this.write(through));
    await this.require("the keys are written", () => this.acknowledged.length >= count, 30_000);
    writer.cancel();
    await this.run(1500);
  }

  /** Stops a member gracefully, lets `change` alter its files, and starts it. */
  async whileStopped(node: SimulatedNode, change: (disk: SimulatedDisk) => Promise<unknown>): Promise<void> {
    await this.await(node.stopInProcess(), 30_000, "a stop");
    await this.await(change(node.disk), 30_000, "a change of the files");
    this.crash(node, false);
    this.start(node);
  }

  /** Requires that no member reports damage, and that all have the same data. */
  async requireHealed(): Promise<void> {
    const isIntact = ({ alive, running }: SimulatedNode): boolean =>
      alive && running!.member.damage.current === undefined && running!.member.misplacement === undefined;
    await this.require("no member is damaged", () => this.nodes.every(isIntact) && this.isWhole);
    await this.requireRepaired();
    await this.run(1000);
    const revision = Math.min(...this.nodes.map(({ running }) => running!.member.state.store.revision));
    const hashing = Promise.all(this.nodes.map(({ running }) => running!.maintenance.hashKv(revision)));
    const hashes = new Set((await this.await(hashing, 10_000, "the hashes")).map(({ hash }) => hash));
    this.findings.check(hashes.size === 1, () => "the members' hashes differ");
    for (const node of this.nodes) this.checkRead(node);
    await this.run(600);
  }
}

/** Overwrites a part of a file, or cuts it off at `position`. */
export async function overwrite(
  disk: SimulatedDisk,
  path: string,
  position: number,
  bytes: Uint8Array | "cut",
): Promise<void> {
  const file = await disk.open(path, "write");
  await (bytes === "cut" ? file.truncate(position) : file.writev([bytes], position));
  await file.datasync();
  await file.close();
}

export async function segmentsOf(disk: SimulatedDisk): Promise<string[]> {
  return (await disk.list(DIRS.wal)).filter((name) => name.endsWith(".wal")).map((name) => `${DIRS.wal}/${name}`);
}
