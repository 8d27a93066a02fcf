/** The points at which one transaction has many operations of a kind. Each kind is a workload. */

import { type ChildProcess, spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { utf8 } from "../../src/base/bytes.ts";
import { reasonOf } from "../../src/base/errors/failure-reason.ts";
import {
  CompareTarget,
  LeaseGrantRequest,
  LeaseService,
  type RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
} from "../../src/base/proto/generated/rpc.ts";
import type { Init } from "../../src/base/proto/message-codec.ts";
import { EtcdClient, op } from "../../src/client/index.ts";
import { cpuSeconds, forgetPeak, memoryMiB } from "../figures.ts";
import { dial, killAll, REAL_ETCD, type Server, sleep, start, work } from "../measured-server.ts";
import { txn } from "../single-requests.ts";
import type { Outcome } from "./judge.ts";
import type { Subject } from "./point.ts";

export interface OperationsSetting {
  readonly via: "grpc" | "gateway" | "proxy" | "client";
  readonly count: number;
}

/** A transaction has less than a megabyte of data, and fails if the member grows by more than this. */
const GROWTH_MIB_MAX = 128;
const LEASE = 7n;
const PORT = 23690;
const PROXY_PORT = 23695;

type Op = Init<RequestOp>;
type Txn = Init<TxnRequest>;

const name = (i: number): string => `key/${String(i).padStart(5, "0")}`;
const one = (i: number): { key: Uint8Array } => ({ key: utf8(name(i)) });
const two = (i: number): { key: Uint8Array; rangeEnd: Uint8Array } => ({ ...one(i), rangeEnd: utf8(name(i + 2)) });
const value = utf8("v".repeat(20));
const put = (i: number): Op => ({ requestPut: { ...one(i), value } });
const get = (i: number): Op => ({ requestRange: one(i) });
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const each = (make: (i: number) => Op) => (count: number) => ({ success: times(count, make) });

const KINDS: Readonly<Record<string, (count: number) => Txn>> = {
  get: each(get),
  "get-old": each((i) => ({ requestRange: { ...one(i), revision: 2 } })),
  range: each((i) => ({ requestRange: two(i) })),
  "keys-only": each((i) => ({ requestRange: { ...two(i), keysOnly: true } })),
  "count-only": each((i) => ({ requestRange: { ...two(i), countOnly: true } })),
  filtered: each((i) => ({ requestRange: { ...two(i), limit: 1, minModRevision: 2 } })),
  "by-value": each((i) => ({ requestRange: { ...two(i), sortTarget: SortTarget.VALUE } })),
  descending: each((i) => ({ requestRange: { ...two(i), sortOrder: SortOrder.DESCEND } })),
  put: each(put),
  "put-prev": each((i) => ({ requestPut: { ...one(i), value, prevKv: true } })),
  "put-same": each((i) => ({ requestPut: { ...one(i), ignoreValue: true } })),
  "put-lease": each((i) => ({ requestPut: { ...one(i), value, lease: LEASE } })),
  "put-delete": each((i) =>
    i % 2 === 0 ? put(i) : { requestDeleteRange: { ...one(i), rangeEnd: utf8(name(i + 1)) } },
  ),
  "put-get": each((i) => (i % 2 === 0 ? put(i) : get(i - 1))),
  "put-range": each((i) => (i % 2 === 0 ? put(i) : { requestRange: two(i - 1) })),
  delete: each((i) => ({ requestDeleteRange: one(i) })),
  "delete-prev": each((i) => ({ requestDeleteRange: { ...two(i), prevKv: true } })),
  "nested-get": each((i) => ({ requestTxn: { success: [get(i)] } })),
  "nested-put": each((i) => ({ requestTxn: { compare: [{ ...one(i), version: 0 }], failure: [put(i)] } })),
  compare: (count) => ({ compare: times(count, (i) => ({ ...one(i), target: CompareTarget.VALUE, value })) }),
  "compare-range": (count) => ({
    compare: times(count, (i) => ({ ...two(i), target: CompareTarget.LEASE, lease: 0n })),
  }),
};
/** The kinds that are also built with our client's own operations. */
const CLIENT_KINDS = {
  get: (i: number) => op.get(name(i)),
  range: (i: number) => op.range({ prefix: name(i) }),
  put: (i: number) => op.put(name(i), value),
  delete: (i: number) => op.delete(name(i)),
};

export function operationKinds({ via }: OperationsSetting): string[] {
  return Object.keys(via === "client" ? CLIENT_KINDS : KINDS);
}

interface Target {
  readonly server: Server;
  readonly proxy: Server;
  readonly client: EtcdClient;
}

async function send({ server, proxy, client }: Target, { via, count }: OperationsSetting, kind: string): Promise<void> {
  const request = KINDS[kind]!(count);
  if (via === "client") {
    const operations = times<ReturnType<(typeof CLIENT_KINDS)[keyof typeof CLIENT_KINDS]>>(
      count,
      CLIENT_KINDS[kind as "get"],
    );
    await client
      .txn()
      .then(...operations)
      .commit({ timeoutMs: 300_000 });
  } else if (via === "gateway") {
    const body = JSON.stringify(TxnRequest.toJson(TxnRequest.decode(TxnRequest.encode(request))));
    const response = await fetch(`http://127.0.0.1:${PORT}/v3/kv/txn`, { method: "POST", body });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
  } else await txn(via === "proxy" ? proxy : server, request);
}

/** The CPU time includes that of the proxy, or of our client. */
async function measure(target: Target, setting: OperationsSetting, kind: string): Promise<Outcome> {
  const { server, proxy } = target;
  const cpuMs = (): number =>
    1000 * (cpuSeconds(server) + (setting.via === "proxy" ? cpuSeconds(proxy) : 0)) +
    (setting.via === "client" ? process.cpuUsage().user / 1000 : 0);
  await txn(server, each(put)(setting.count + 1));
  await sleep(100);
  forgetPeak(server);
  const [beforeMs, beforeMiB, startMs] = [cpuMs(), memoryMiB(server).peak, performance.now()];
  await send(target, setting, kind);
  const figures = { duration: performance.now() - startMs, CPU: cpuMs() - beforeMs };
  const grownMiB = Math.round(memoryMiB(server).peak - beforeMiB);
  return grownMiB > GROWTH_MIB_MAX ? { failure: `the member grew by ${grownMiB} MiB` } : { figures };
}

async function startProxy(program: readonly string[]): Promise<ChildProcess> {
  const flags = [`--endpoints=127.0.0.1:${PORT}`, `--listen-addr=127.0.0.1:${PROXY_PORT}`, `--data-dir=${work}`];
  const child = spawn(program[0]!, [...program.slice(1), "grpc-proxy", "start", ...flags], { stdio: "ignore" });
  while ((await fetch(`http://127.0.0.1:${PROXY_PORT}/health`).catch(() => undefined)) === undefined) {
    if (child.exitCode !== null) throw new Error("the proxy did not start");
    await sleep(50);
  }
  return child;
}

export async function measureOperations(
  setting: OperationsSetting,
  { kind, ours }: Subject,
  works: readonly string[],
): Promise<Map<string, Outcome>> {
  const program = kind === "real" ? [REAL_ETCD] : ours;
  await using cleanUp = new AsyncDisposableStack();
  cleanUp.defer(() => rmSync(join(work, kind), { recursive: true, force: true }));
  cleanUp.defer(killAll);
  const server = await start(kind, [...program, "--max-txn-ops=10000"], PORT);
  cleanUp.defer(() => server.channel.close());
  const child = cleanUp.adopt(await startProxy(program), (each) => void each.kill("SIGKILL"));
  const channel = cleanUp.adopt(await dial(PROXY_PORT), (each) => each.close());
  const client = cleanUp.adopt(new EtcdClient({ endpoints: [`http://127.0.0.1:${PORT}`] }), (each) => each.close());
  const target = { server, proxy: { name: "proxy", child, port: PROXY_PORT, channel }, client };
  await server.channel.unary(LeaseService.leaseGrant.path, LeaseGrantRequest.encode({ id: LEASE, ttl: 3600 }));
  const outcomes = new Map<string, Outcome>();
  for (const each of works) {
    // The first run is the warm-up. Its failure counts too.
    const outcome = measure(target, setting, each).then((first) =>
      "failure" in first ? first : measure(target, setting, each),
    );
    outcomes.set(each, await outcome.catch((error: unknown) => ({ failure: reasonOf(error) })));
  }
  return outcomes;
}
