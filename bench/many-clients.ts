/**
 * How many watches, connections, streams and large calls a member serves in a container. etcd is measured with the same
 * limit (ADR 0053).
 *
 *   node bench/many-clients.ts [--megabytes 128,256,512] [--only REGEX] [--ours dist/cli/etcd.js]...
 *
 * Each load grows until the server is killed or accepts no more, or up to a count that depends on the memory limit. A
 * cell shows how many were served, how many of those were lost, and the anonymous memory. Needs dist/, the reference
 * programs, root and cgroup v1.
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { GrpcCode } from "../src/base/errors/grpc-code.ts";
import { NodeClock } from "../src/base/io/node/clock.ts";
import { KVService, LeaseService, WatchService } from "../src/base/proto/generated/rpc.ts";
import { GrpcChannel } from "../src/wire/client/grpc-channel.ts";
import { GrpcError } from "../src/wire/client/grpc-error.ts";
import { CertificateAuthority } from "../test/support/certificate-authority.ts";
import { memoryGroup } from "../test/support/control-group.ts";
import { killAll, REAL_ETCD, sleep, start, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    node: { type: "string", default: process.execPath },
    megabytes: { type: "string", default: "128,256,512" },
    only: { type: "string", default: "." },
    port: { type: "string", default: "22900" },
    "no-etcd": { type: "boolean", default: false },
  },
});
const PORT = Number(options.port);
const TLS_PORT = PORT + 2;
/** Below the usual limit of 20,000 open files. */
const CONNECTIONS_MAX = 15_000;
/** A load step that takes longer than this counts as not admitted. */
const STEP_MS = 5000;
/** The retry limit of etcd's Go client. */
const RETRIES_MAX = 100;
const RETRY_MS = 25;
const MEGABYTE = new Uint8Array(1_000_000);
const { put, range, txn } = KVService;
const { watch } = WatchService;
const { leaseGrant, leaseKeepAlive } = LeaseService;
const clock = new NodeClock();
const authority = new CertificateAuthority("bench");

/** The clients of one cell. */
class Clients {
  served = 0;
  lost = 0;
  readonly #channels: GrpcChannel[] = [];

  async dial(hasTls = false): Promise<GrpcChannel> {
    const address = { host: "127.0.0.1", port: hasTls ? TLS_PORT : PORT };
    const channel = await GrpcChannel.dial({ clock, address, tls: hasTls ? { ca: authority.cert } : undefined });
    this.add(channel);
    return channel;
  }

  add(channel: GrpcChannel): void {
    this.#channels.push(channel);
  }

  /** A stream that stays open. Resolves when each of its requests has a response. */
  stream(channel: GrpcChannel, path: string, requests: readonly Uint8Array[]): Promise<void> {
    return new Promise((resolve, reject) => {
      let responses = 0;
      const call = channel.open(path, {
        onMessage: () => {
          if (responses === requests.length) return;
          this.served++;
          if (++responses === requests.length) resolve();
        },
        onEnd: ({ message }) => {
          this.lost += responses;
          reject(new Error(message));
        },
      });
      for (const request of requests) call.send(request);
    });
  }

  async call(channel: GrpcChannel, path: string, request: Uint8Array): Promise<void> {
    for (let retries = 0; ; retries++) {
      const error: unknown = await channel
        .unary(path, request)
        .then(() => undefined)
        .catch((thrown) => thrown);
      if (error === undefined) this.served++;
      else if (error instanceof GrpcError && error.code === GrpcCode.Unavailable && retries < RETRIES_MAX) {
        await sleep(RETRY_MS);
        continue;
      } else this.lost++;
      return;
    }
  }

  close(): void {
    for (const channel of this.#channels) channel.close();
  }
}

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const watchOf = (key: string): Uint8Array => watch.request.encode({ createRequest: { key: utf8(key) } });

async function grow(steps: number, step: (n: number) => Promise<unknown>): Promise<void> {
  for (let n = 0; n < steps; n++) {
    const done = step(n)
      .then(() => true)
      .catch(() => false);
    if (!(await Promise.race([done, sleep(STEP_MS)]))) return;
  }
}

function connections(clients: Clients, hasTls: boolean): Promise<void> {
  const one = async (): Promise<void> => clients.stream(await clients.dial(hasTls), watch.path, [watchOf("k")]);
  return grow(CONNECTIONS_MAX / 50, () => Promise.all(times(50, one)));
}

async function atOnce(clients: Clients, shape: { calls: number; channels: number }, path: string, request: Uint8Array) {
  const channels = await Promise.all(times(shape.channels, () => clients.dial()));
  await Promise.all(times(shape.calls, (i) => clients.call(channels[i % channels.length]!, path, request)));
}

type Load = (clients: Clients, channel: GrpcChannel, megabytes: number) => Promise<void>;

const LOADS: Readonly<Record<string, Load>> = {
  "watches, 1000 on each connection": (clients, _, megabytes) => {
    const requests = times(1000, (i) => watchOf(`/config/service-${i}`));
    return grow(2 * megabytes, async () => clients.stream(await clients.dial(), watch.path, requests));
  },
  "watches of different keys on one connection": (clients, channel, megabytes) =>
    grow(2 * megabytes, (n) =>
      clients.stream(
        channel,
        watch.path,
        times(1000, (i) => watchOf(`/config/${n}/${i}`)),
      ),
    ),
  "connections with a watch": (clients) => connections(clients, false),
  "TLS connections with a watch": (clients) => connections(clients, true),
  "leases with a keep-alive stream each": (clients, channel, megabytes) =>
    grow(2 * megabytes, (n) =>
      Promise.all(
        times(200, async (i) => {
          const id = BigInt(200 * n + i + 1);
          await channel.unary(leaseGrant.path, leaseGrant.request.encode({ id, ttl: 600 }));
          await clients.stream(channel, leaseKeepAlive.path, [leaseKeepAlive.request.encode({ id })]);
        }),
      ),
    ),
  "an event of 1 MB for 500 connections": async (clients, channel) => {
    const ends: Promise<void>[] = [];
    // The empty second request gets no response, so the stream waits for the event instead.
    for (let i = 0; i < 500; i++)
      ends.push(clients.stream(await clients.dial(), watch.path, [watchOf("k"), new Uint8Array(0)]).catch(() => {}));
    await sleep(1000);
    clients.served = 0;
    await channel.unary(put.path, put.request.encode({ key: utf8("k"), value: MEGABYTE }));
    await Promise.all(ends);
  },
  "gets of 1 MB at once, a connection each": async (clients, channel, calls) => {
    await channel.unary(put.path, put.request.encode({ key: utf8("k"), value: MEGABYTE }));
    await atOnce(clients, { calls, channels: calls }, range.path, range.request.encode({ key: utf8("k") }));
  },
  "lists of 5 MB at once, a connection each": async (clients, channel, megabytes) => {
    for (let n = 0; n < 50; n++) {
      const success = times(100, (i) => ({ requestPut: { key: utf8(`k${n}/${i}`), value: new Uint8Array(1000) } }));
      await channel.unary(txn.path, txn.request.encode({ success }));
    }
    const request = range.request.encode({ key: utf8("k"), rangeEnd: utf8("l") });
    await atOnce(clients, { calls: megabytes / 2, channels: megabytes / 2 }, range.path, request);
  },
  "puts of 1 MB at once, a connection each": (clients, _, megabytes) =>
    atOnce(clients, { calls: megabytes / 2, channels: megabytes / 2 }, put.path, LARGE_PUT),
  "watches up to the bound, then large puts and lists": async (clients, channel, megabytes) => {
    await LOADS["watches, 1000 on each connection"]!(clients, channel, megabytes);
    const list = range.request.encode({ key: utf8("k"), rangeEnd: utf8("l") });
    for (let round = 0; round < 10; round++) {
      const puts = times(10, (i) => put.request.encode({ key: utf8(`k${i}`), value: MEGABYTE }));
      await Promise.all(puts.map((request) => clients.call(channel, put.path, request)));
      await Promise.all(times(4, () => clients.call(channel, range.path, list)));
    }
  },
  "puts of 1 MB at once on one connection": (clients, _, megabytes) =>
    atOnce(clients, { calls: megabytes / 2, channels: 1 }, put.path, LARGE_PUT),
};
const LARGE_PUT = put.request.encode({ key: utf8("k"), value: MEGABYTE });

/** Adds a second client URL, with TLS. The shell appends these flags after those of `start`. */
function withTls(command: readonly string[]): string[] {
  const { cert, key } = authority.issue();
  writeFileSync(join(work, "cert.pem"), cert);
  writeFileSync(join(work, "key.pem"), key);
  const urls = `--listen-client-urls=http://127.0.0.1:${PORT},https://127.0.0.1:${TLS_PORT}`;
  return ["sh", "-c", `exec "$@" ${urls} --cert-file=$0/cert.pem --key-file=$0/key.pem 2>>$0/log`, work, ...command];
}

async function measure(command: readonly string[], load: Load, megabytes: number): Promise<string> {
  const group = memoryGroup(megabytes);
  if (typeof group === "string") throw new Error(group);
  const clients = new Clients();
  let peakBytes = 0;
  const looks = setInterval(() => {
    peakBytes = Math.max(peakBytes, group.anonymousBytes());
  }, 20);
  try {
    const { child, channel } = await start("member", [...group.command, ...withTls(command)], PORT);
    clients.add(channel);
    await load(clients, channel, megabytes);
    await sleep(500);
    if (child.exitCode !== null || child.signalCode !== null) return `killed at ${clients.served}`;
    return `${clients.served}, ${clients.lost} lost, ${Math.round(peakBytes / 2 ** 20)} MiB`;
  } finally {
    clearInterval(looks);
    await killAll();
    clients.close();
    group.remove();
    rmSync(join(work, "member"), { recursive: true, force: true });
  }
}

try {
  console.log(["load", "MiB", "etcd", ...options.ours].join(" | "));
  for (const megabytes of options.megabytes.split(",").map(Number)) {
    for (const [name, load] of Object.entries(LOADS).filter(([title]) => new RegExp(options.only).test(title))) {
      const cells = [options["no-etcd"] ? "" : await measure([REAL_ETCD], load, megabytes)];
      for (const program of options.ours) cells.push(await measure([options.node, program], load, megabytes));
      console.log([name, megabytes, ...cells].join(" | "));
    }
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
