/** A database of pods and node leases, loaded once into a single member and then restored for each member. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { EtcdClient, op } from "../../src/client/index.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "../../test/real/process-cluster.ts";
import { reference, repository } from "../../test/real/reference.ts";
import { scattered } from "../scattered.ts";

export const QUOTA_FLAG: string = `--quota-backend-bytes=${16 * 2 ** 30}`;
const OUR_ETCDUTL = [process.execPath, join(repository, "dist/cli/etcdutl.js")];
const BATCH = 30;
const run = promisify(execFile);

export interface Pods {
  readonly pods: number;
  /** The mean pod size. Sizes range from 0.4 to 1.6 times that. */
  readonly podBytes: number;
}

/** Writes the database to `path`, which must be on the file system of the temporary folder. */
export async function loadPods(kind: Kind, { pods, podBytes }: Pods, path: string): Promise<void> {
  // The short log keeps etcd from holding all of the load's transactions in memory.
  const flags = [QUOTA_FLAG, "--unsafe-no-fsync", "--snapshot-count=100", "--snapshot-catchup-entries=100"];
  const cluster = await ProcessCluster.start([kind], { flags: [...flags, "--max-request-bytes=10000000"] });
  const client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: 120_000 });
  const noise = randomBytes(2 * podBytes + 500);
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < pods) {
      const puts = [op.put(`/registry/leases/kube-node-lease/node-${next}`, noise.subarray(0, 500))];
      for (const end = Math.min(pods, next + BATCH); next < end; next++) {
        const bytes = Math.floor(podBytes * (0.4 + 1.2 * Math.random()));
        puts.push(op.put(`/registry/pods/team-${next % 100}/web-${scattered(next)}`, noise.subarray(0, bytes)));
      }
      await client
        .txn()
        .then(...puts)
        .commit();
    }
  };
  try {
    await Promise.all(Array.from({ length: 8 }, worker));
    await client.close();
    const [member] = cluster.members;
    await cluster.stop(member!, "SIGTERM");
    renameSync(join(member!.dataDir, "member/snap/db"), path);
  } finally {
    await client.close();
    await cluster.close();
  }
}

/** Restores the database for one of the planned members, with its own etcdutl: etcd's would drop our page checksums. */
export async function restorePods(path: string, member: ProcessMember, among: readonly ProcessMember[]): Promise<void> {
  const [program, ...script] = member.kind === "ours" ? OUR_ETCDUTL : [reference("etcdutl")!];
  await run(program!, [
    ...script,
    ...["snapshot", "restore", path, "--skip-hash-check", `--name=${member.name}`, `--data-dir=${member.dataDir}`],
    "--bump-revision=0",
    `--initial-advertise-peer-urls=${member.address.peerUrl}`,
    `--initial-cluster=${among.map(({ name, address }) => `${name}=${address.peerUrl}`).join()}`,
  ]);
  // Pages that stayed cached would not count against the member's memory limit.
  const database = join(member.dataDir, "member/snap/db");
  await run("dd", [`of=${database}`, "oflag=nocache", "conv=notrunc,fdatasync", "count=0"]);
}
