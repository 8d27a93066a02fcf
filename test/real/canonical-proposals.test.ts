/** Writes in unusual encodings, sent through our member, leave the same data on a member of etcd 3.6. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { KVService, LeaseGrantRequest, LeaseService } from "../../src/proto/generated/rpc.ts";
import { Dice, RANDOM_LEASES, RandomRequests } from "../support/kv-requests.ts";
import { randomWrite } from "../support/noncanonical.ts";
import { freshSeed } from "../support/seed.ts";
import { enveloped, GrpcWire } from "./parity/grpc-wire.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { missing, reference } from "./reference.ts";

const seed = freshSeed();

test(`etcd 3.6 applies our proposals as we do (SEED=${seed})`, { skip: missing("etcd-3.6") }, async (t) => {
  const cluster = await ProcessCluster.start(["ours", "real"], {
    real: [reference("etcd-3.6")!],
    flags: ["--unsafe-no-fsync"],
  });
  const wire = new GrpcWire(cluster.members[0]!.address.client);
  t.after(() => {
    wire.close();
    return cluster.close();
  });
  await using old = new EtcdClient({ endpoints: cluster.members[1]!.url });
  assert.match((await old.maintenance.status()).version, /^3\.6\./);
  const succeeds = async (path: string, request: Uint8Array): Promise<boolean> =>
    (await wire.call(path, enveloped(request), 30_000)).trailers["grpc-status"] === "0";
  const assertSameData = async (when: string): Promise<void> => {
    const { hashes } = await cluster.hashes();
    assert.deepEqual(hashes, [hashes[0], hashes[0]], when);
  };

  for (const key of "abcd") await old.put(key, "1");
  assert.ok(await succeeds(KVService.deleteRange.path, Buffer.from("0a01621200", "hex")));
  await assertSameData("after a deletion with an explicitly empty range_end");

  for (const id of RANDOM_LEASES)
    await succeeds(LeaseService.leaseGrant.path, LeaseGrantRequest.encode({ id, ttl: 3600 }));
  const requests = new RandomRequests(new Dice(seed), { revision: 4, compactRevision: 0, inRange: () => [] }, 16);
  let accepted = 0;
  for (let round = 1; round <= 1000; round++) {
    const { path, variant } = randomWrite(requests);
    if (await succeeds(path, variant)) accepted++;
    if (round % 100 === 0) await assertSameData(`after ${round} requests`);
  }
  assert.ok(accepted > 500, `${accepted} accepted`);
});
