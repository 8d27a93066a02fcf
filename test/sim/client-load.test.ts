/** The accounting of clients, on the simulated clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import type { MemberLoad } from "../../src/base/client-load.ts";
import { CLIENT_LOAD } from "../../src/base/proto/client-load-method.ts";
import { KVService } from "../../src/base/proto/generated/rpc.ts";
import type { UnaryMethod } from "../../src/wire/grpc/server-call.ts";
import { FakeCall } from "../support/fake-call.ts";
import { clusterOf } from "./serving-cluster.ts";

test("a member counts a client's reads and writes over its connections, and forgets them after five seconds", async () => {
  const { cluster, leader } = await clusterOf(1, 3, {}, { busy: false });
  const call = async (path: string, request: Uint8Array, remoteAddress: string): Promise<FakeCall> => {
    const made = new FakeCall();
    Object.assign(made.connection, { remoteAddress });
    (leader.running!.methods.get(path) as UnaryMethod).handle(made, request);
    await cluster.run(100);
    return made;
  };
  const counts = async (): Promise<unknown[]> => {
    const { sent } = await call(CLIENT_LOAD.path, new Uint8Array(0), "10.0.0.1:1");
    const { clients, seconds }: MemberLoad = JSON.parse(utf8Text(CLIENT_LOAD.response.decode(sent[0]!).blob));
    return clients
      .filter(({ address }) => address === "[fd00::7]")
      .map((each) => [
        Math.round(each.readsPerSecond * seconds),
        Math.round(each.writesPerSecond * seconds),
        each.resources,
      ]);
  };
  const key = utf8("/registry/pods/default/web");
  for (const port of [1, 2, 3])
    await call(KVService.put.path, KVService.put.request.encode({ key }), `[fd00::7]:${port}`);
  await call(KVService.range.path, KVService.range.request.encode({ key }), "[fd00::7]:4");
  assert.deepEqual(await counts(), [[1, 3, ["/registry/pods/"]]]);
  await cluster.run(6000);
  assert.deepEqual(await counts(), []);
});
