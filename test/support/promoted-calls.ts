/**
 * A program that prints, as JSON, how many bytes each kind of short call leaves in V8's old generation, with server and
 * client in this process. It runs separately because the test runner retains memory for every promise.
 */
import { utf8 } from "../../src/base/bytes.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { LeaseKeepAliveRequest, RangeRequest, WatchRequest } from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import { promotedBytes } from "./garbage.ts";

const CALLERS = 10;
const CALLS_EACH = 100;

const etcd = await startEtcd();
const client = new EtcdClient({ endpoints: etcd.clientUrl });
const channel = await GrpcChannel.dial({ address: { host: "127.0.0.1", port: etcd.port }, clock: new NodeClock() });

async function bytesPerCall(call: () => Promise<unknown>): Promise<number> {
  const caller = async (): Promise<void> => {
    for (let i = 0; i < CALLS_EACH; i++) await call();
  };
  const round = (): Promise<unknown> => Promise.all(Array.from({ length: CALLERS }, caller));
  return Math.round((await promotedBytes(round)) / (CALLERS * CALLS_EACH));
}

/** Opens a stream and cancels it after its first response. Rejects if it ends without one. */
function askOnce(path: string, request: Uint8Array): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const call = channel.open(path, {
      onMessage: (answer) => {
        resolve(answer);
        call.cancel();
      },
      onEnd: reject,
    });
    call.send(request);
  });
}

const renewal = LeaseKeepAliveRequest.encode({ id: 1n });
const watch = WatchRequest.encode({ createRequest: { key: utf8("key") } });
const range = RangeRequest.encode({ key: utf8("key") });
const { signal } = new AbortController();
await client.put("key", "value");
// The response for this key spans several frames, and so waits in a queue.
await client.put("large", new Uint8Array(20_000));
const largeRange = RangeRequest.encode({ key: utf8("large") });
const bytes = {
  get: await bytesPerCall(() => client.get("key")),
  getWithSignal: await bytesPerCall(() => client.get("key", { signal })),
  largeGet: await bytesPerCall(() => channel.unary("/etcdserverpb.KV/Range", largeRange)),
  rangeStream: await bytesPerCall(() => channel.unary("/etcdserverpb.KV/RangeStream", range)),
  renewal: await bytesPerCall(() => askOnce("/etcdserverpb.Lease/LeaseKeepAlive", renewal)),
  watch: await bytesPerCall(() => askOnce("/etcdserverpb.Watch/Watch", watch)),
};
console.log(JSON.stringify(bytes));
channel.close();
await client.close();
await etcd.close();
