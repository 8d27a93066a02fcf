/**
 * The writer process of write-during.ts. Its arguments are the port, puts per second, bytes per value, and a file. It
 * puts at a steady rate until it is told to stop, then sends the sorted latencies in milliseconds. A failed put (etcd
 * times some out while it defragments) counts with the time until it failed. It also periodically syncs a block of the
 * file, to distinguish a stalled disk from a stalled server. With `--wait` as its last argument, it puts only after the
 * message "start".
 */
import { once } from "node:events";
import { open } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { NodeClock } from "../src/base/io/node/clock.ts";
import { PutRequest } from "../src/base/proto/generated/rpc.ts";
import { GrpcChannel } from "../src/wire/client/grpc-channel.ts";

const SYNC_PAUSE_MS = 50;

const [port = 0, rate = 0, valueBytes = 0] = process.argv.slice(2).map(Number);
const value = new Uint8Array(valueBytes).fill(121);
const text = new TextEncoder();
const latencies: number[] = [];
const pending: Promise<void>[] = [];
let failures = 0;
let over = false;
process.on("message", (message) => {
  over ||= message !== "start";
});
process.on("disconnect", () => process.exit());

async function longestSyncMs(path: string): Promise<number> {
  const file = await open(path, "w");
  const block = new Uint8Array(4096);
  let longestMs = 0;
  while (!over) {
    const startMs = performance.now();
    await file.write(block, 0, block.length, 0);
    await file.datasync();
    longestMs = Math.max(longestMs, performance.now() - startMs);
    await sleep(SYNC_PAUSE_MS);
  }
  await file.close();
  return longestMs;
}

const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port } });
process.send!("ready");
if (process.argv.includes("--wait")) await once(process, "message");
const syncing = longestSyncMs(process.argv[5]!);
const begin = performance.now();
for (let i = 0; !over; i++) {
  const wait = begin + (i * 1000) / rate - performance.now();
  if (wait > 0) await sleep(wait);
  const started = performance.now();
  pending.push(
    channel
      .unary("/etcdserverpb.KV/Put", PutRequest.encode({ key: text.encode(`writer/${i % 1000}`), value }), {
        timeoutMs: 120_000,
      })
      .catch(() => failures++)
      .then(() => {
        latencies.push(performance.now() - started);
      }),
  );
}
await Promise.all(pending);
channel.close();
process.send!({ latencies: latencies.sort((a, b) => a - b), failures, syncMs: await syncing });
