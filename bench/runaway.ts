/**
 * The lease renewals that fail while one Kubernetes resource fills the quota, on three members of etcd and of etcd-ts.
 * The resource grows by new objects, or by rewriting one. Renewals are counted from its first refusal on, while it
 * keeps trying. Writes have the shape of kube-apiserver's.
 *
 *   npm run bench -- runaway [QUOTA_MEGABYTES=100] [RENEWALS=240]
 */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient, EtcdError, op } from "../src/client/index.ts";
import { type Kind, ProcessCluster } from "../test/real/process-cluster.ts";

const OBJECT = randomBytes(20_000);
const LEASE = randomBytes(500);
const NODES = 50;
const RENEW_EVERY_MS = 100;
const quotaBytes = Number(process.argv[2] ?? 100) * 1e6;
const renewals = Number(process.argv[3] ?? 240);

type Runaway = "growth" | "churn";

/** Resolves to the error of a write that failed. */
function write(client: EtcdClient, key: string, value: Uint8Array): Promise<unknown> {
  return client
    .txn()
    .then(op.put(key, value))
    .commit()
    .then(
      () => undefined,
      (error: unknown) => error,
    );
}

async function failedRenewals(kind: Kind, runaway: Runaway): Promise<number> {
  const cluster = await ProcessCluster.start([kind, kind, kind], { flags: [`--quota-backend-bytes=${quotaBytes}`] });
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  try {
    await client.put("compact_rev_key", "0");
    let objects = 0;
    const writeObject = (): Promise<unknown> =>
      write(client, `/registry/example.com/widgets/default/${runaway === "growth" ? objects++ : "one"}`, OBJECT);
    const renew = (round: number): Promise<unknown> =>
      write(client, `/registry/leases/kube-node-lease/${round % NODES}`, LEASE);
    for (let round = 0; ; round++) {
      const error = await writeObject();
      if (error instanceof EtcdError && error.kind === "NoSpace") break;
      if (round * OBJECT.length > 3 * quotaBytes) throw new Error("the quota was never reached", { cause: error });
      if (round % 10 === 0) await renew(round / 10);
    }
    let failed = 0;
    for (let round = 0; round < renewals; round++) {
      const [error] = await Promise.all([renew(round), writeObject(), delay(RENEW_EVERY_MS)]);
      if (error !== undefined) failed++;
    }
    return failed;
  } finally {
    await client.close();
    await cluster.close();
  }
}

for (const runaway of ["growth", "churn"] as const) {
  const etcd = await failedRenewals("real", runaway);
  const ours = await failedRenewals("ours", runaway);
  console.log(`${runaway}: of ${renewals} lease renewals, ${etcd} failed on etcd and ${ours} on etcd-ts`);
}
