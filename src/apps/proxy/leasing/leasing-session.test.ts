/**
 * Tests that leasing keys are watched only on members with a leader. A partitioned member would report neither
 * revocations nor releases.
 */
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { utf8 } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { WatchResponse } from "../../../base/proto/generated/rpc.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { CallScope } from "../call-scope.ts";
import { KeyNamespace } from "../kv/key-namespace.ts";
import type { UpstreamListener, UpstreamWatchOptions } from "../watch/upstream-watches.ts";
import { LeasingSession } from "./leasing-session.ts";
import { untilDeleted } from "./until-deleted.ts";

const NO_LEADER = { code: GrpcCode.Unavailable, message: "etcdserver: no leader" };
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("a session whose watch has lost the leader ends, and the next one watches elsewhere", async () => {
  const clock = new HandClock();
  const watches: { readonly options: UpstreamWatchOptions; readonly listener: UpstreamListener }[] = [];
  let lost = 0;
  const lease = (): Promise<unknown> =>
    Promise.resolve(Object.assign(new EventEmitter(), { id: 5n, isCertain: true, revoke: () => Promise.resolve() }));
  const session = new LeasingSession(
    {
      client: { isClosed: false, lease } as unknown as EtcdClient,
      start: (options, listener) => {
        watches.push({ options, listener });
        return { cancel: () => undefined };
      },
      clock,
      logger: SILENT_LOGGER,
      leasing: new KeyNamespace(utf8("lk/")),
      ttlSeconds: 60,
    },
    { onRevoked: () => undefined, onReleased: () => undefined, onRenewed: () => undefined, onLost: () => void lost++ },
  );
  void session.run();
  for (const round of [1, 2]) {
    await settled();
    assert.equal(watches.length, round);
    const { options, listener } = watches.at(-1)!;
    assert.equal(options.requireLeader, true);
    listener.onResponse(WatchResponse.create({ created: true }));
    assert.equal(session.leaseId, 5n);
    listener.onRefused(NO_LEADER);
    await settled();
    assert.deepEqual([session.leaseId, lost], [undefined, round]);
    clock.advance(1000);
  }
});

test("a writer that waits for a leasing key's deletion checks again when the member loses its leader", async () => {
  let heard: UpstreamListener | undefined;
  const gone = untilDeleted(
    ({ requireLeader }, listener) => {
      assert.equal(requireLeader, true);
      heard = listener;
      return { cancel: () => undefined };
    },
    utf8("lk/k"),
    7,
    new CallScope({ token: "", requireLeader: false }),
  );
  heard!.onRefused(NO_LEADER);
  await gone;
});
