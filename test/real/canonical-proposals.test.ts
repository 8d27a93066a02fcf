/** Writes in unusual encodings, sent through our member, leave the same data on a member of etcd 3.6. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AuthService,
  KVService,
  LeaseGrantRequest,
  LeaseService,
  TxnRequest,
} from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { Dice, RANDOM_LEASES, RandomRequests } from "../support/kv-requests.ts";
import { randomWrite } from "../support/noncanonical.ts";
import { enveloped, GrpcWire } from "./parity/grpc-wire.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { missing, reference } from "./reference.ts";

const seed = Number(process.env.SEED ?? 1777436346);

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
  const succeeds = async (path: string, request: Uint8Array, token = ""): Promise<boolean> =>
    (await wire.call(path, enveloped(request), 30_000, { token })).trailers["grpc-status"] === "0";
  const assertSameData = async (when: string): Promise<void> => {
    const { hashes } = await cluster.hashes();
    assert.deepEqual(hashes, [hashes[0], hashes[0]], when);
  };

  for (const key of "abcd") await old.put(key, "1");
  assert.ok(await succeeds(KVService.deleteRange.path, Buffer.from("0a01621200", "hex")));
  await assertSameData("after a deletion with an explicitly empty range_end");

  const putAndGet = (revision: number): Uint8Array =>
    TxnRequest.encode({
      success: [{ requestPut: { key: Buffer.from("a") } }, { requestRange: { key: Buffer.from("c"), revision } }],
    });
  assert.equal(await succeeds(KVService.txn.path, putAndGet(1000)), false);
  assert.equal(await succeeds(KVService.txn.path, putAndGet(2)), true);
  await assertSameData("after a transaction that reads a future revision");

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

  await old.auth.addRole("writer");
  const grant = AuthService.roleGrantPermission;
  assert.ok(
    await succeeds(grant.path, grant.request.encode({ name: "writer", perm: { permType: 1, key: Buffer.from("a") } })),
  );
  for (const name of ["root", "writer"]) {
    await old.auth.addUser(name, "secret");
    await old.auth.grantRole(name, name);
  }
  await old.auth.enable();
  const tokenOf = async (name: string): Promise<string> => {
    const { path, request, response } = AuthService.authenticate;
    const { messages } = await wire.call(path, enveloped(request.encode({ name, password: "secret" })), 30_000);
    return response.decode(messages[0]!).token;
  };
  assert.equal(await succeeds(KVService.txn.path, putAndGet(0), await tokenOf("writer")), false);
  assert.ok(await succeeds(AuthService.authDisable.path, new Uint8Array(), await tokenOf("root")));
  await old.put("a", "last");
  await assertSameData("after a transaction that may write but not read");
});
