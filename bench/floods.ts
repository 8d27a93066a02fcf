/**
 * Clients that send requests as fast as they can (beside-floods.ts). They do not decode responses, so that the server
 * is the bottleneck.
 */
import { Agent, type IncomingMessage, request } from "node:http";
import { finished } from "node:stream/promises";
import { setTimeout as pause } from "node:timers/promises";
import { utf8 } from "../src/base/bytes.ts";
import { NodeClock } from "../src/base/io/node/clock.ts";
import { PutRequest, RangeRequest, WatchRequest } from "../src/base/proto/generated/rpc.ts";
import { GrpcChannel } from "../src/wire/client/grpc-channel.ts";

export const PORT = 23710;
/** The member has the keys k10000 to k29999, with values of 1 kB. */
export const KEYS = 20_000;
/** The key that is written after the {@link KEYS} keys. */
export const LAST_KEY: Uint8Array = utf8("last");

type Round = () => Promise<unknown>;

interface Flood {
  readonly clients: number;
  /** Opens one client's own connection, and returns its round of requests. */
  readonly connect: () => Round | Promise<Round>;
}

/** Sends an HTTP request, on a new connection if there is no agent. Rejects unless the status is 200. */
export function httpAnswer(path: string, body?: Uint8Array, agent: Agent | false = false): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const method = body === undefined ? "GET" : "POST";
    request({ host: "127.0.0.1", port: PORT, path, method, agent }, (answer) =>
      answer.statusCode === 200 ? resolve(answer.resume()) : reject(new Error(`${path}: ${answer.statusCode}`)),
    )
      .on("error", reject)
      .end(body);
  });
}

function overHttp(clients: number, path: string, json?: object): Flood {
  const body = json && utf8(JSON.stringify(json));
  const agent = new Agent({ keepAlive: true });
  return { clients, connect: () => async () => await finished(await httpAnswer(path, body, agent)) };
}

function overGrpc(clients: number, round: (channel: GrpcChannel) => Promise<unknown>): Flood {
  const connect = async (): Promise<Round> => {
    const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port: PORT } });
    return () => round(channel);
  };
  return { clients, connect };
}

const WATCHES = Array.from({ length: 2000 }, (_, i) => WatchRequest.encode({ createRequest: { key: utf8(`w${i}`) } }));

/** Sends the requests on a new stream, and closes it after the given number of responses. */
export function watch(channel: GrpcChannel, requests: readonly Uint8Array[], responses: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let received = 0;
    const call = channel.open("/etcdserverpb.Watch/Watch", {
      onMessage: () => {
        if (++received < responses) return;
        resolve();
        call.cancel();
      },
      onEnd: ({ code }) => reject(new Error(`Watch ended with code ${code}`)),
    });
    for (const each of requests) call.send(each);
  });
}

/** Watches the last key from revision 1, so the member scans its whole history. A random pause staggers the clients. */
async function resumeWatch(channel: GrpcChannel): Promise<void> {
  await pause(Math.random() * 50);
  await watch(channel, [WatchRequest.encode({ createRequest: { key: LAST_KEY, startRevision: 1 } })], 2);
}

const listOf = (keys: number): RangeRequest =>
  RangeRequest.create({ key: utf8("k10000"), rangeEnd: utf8(`k${10_000 + keys}`) });
const lists = (clients: number, keys: number): Flood =>
  overGrpc(clients, (channel) => channel.unary("/etcdserverpb.KV/Range", RangeRequest.encode(listOf(keys))));
const LARGE_PUT = PutRequest.create({ key: utf8("large"), value: new Uint8Array(75_000) });

export const FLOODS: Readonly<Record<string, Flood>> = {
  "list 1000 keys": lists(32, 1000),
  "list 3000 keys": lists(100, 3000),
  "create 2000 watches": overGrpc(50, (channel) => watch(channel, WATCHES, WATCHES.length)),
  "resume a watch": overGrpc(100, resumeWatch),
  "get a key as JSON": overHttp(100, "/v3/kv/range", RangeRequest.toJson(listOf(1))),
  "put 100 kB of JSON": overHttp(200, "/v3/kv/put", PutRequest.toJson(LARGE_PUT)),
  "list 1000 keys as JSON": overHttp(32, "/v3/kv/range", RangeRequest.toJson(listOf(1000))),
  "scrape metrics": overHttp(64, "/metrics"),
};
