/**
 * Transactions that get past `--max-txn-ops` by nesting. Ours beside real etcd in one run.
 *
 *   node --import tsx bench/many-operations.ts [--ours dist/cli/etcd.js] [--etcd PATH] [PART-OF-A-NAME]
 *
 * See `single-requests.ts` for what it prints. Needs dist/ (npm run build). Linux.
 */
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { CompareTarget, TxnRequest } from "../src/proto/generated/rpc.ts";
import { fill, REAL_ETCD } from "./measured-server.ts";
import { type Action, call, measureCases } from "./single-requests.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { ours: { type: "string", default: "dist/cli/etcd.js" }, etcd: { type: "string", default: REAL_ETCD } },
});

type Txn = Parameters<typeof TxnRequest.encode>[0];
type Op = NonNullable<Txn["success"]>[number];

const KEYS = 60_000;
const WIDTH = 16;
const value = utf8("v");
const keyOf = (i: number): Uint8Array => utf8(String(i).padStart(5, "0"));
const all = { key: keyOf(0), rangeEnd: keyOf(KEYS) };

/** So many operations, on descending keys, as the leaves of a tree. */
function tree(count: number, opOf: (key: Uint8Array) => Op): Txn {
  let success = Array.from({ length: count }, (_, i) => opOf(keyOf(count - 1 - i)));
  while (success.length > WIDTH) {
    const below = success;
    success = [];
    for (let at = 0; at < below.length; at += WIDTH)
      success.push({ requestTxn: { success: below.slice(at, at + WIDTH) } });
  }
  return { success };
}

const wrapped = (txn: Txn, levels: number): Txn =>
  levels === 0 ? txn : { success: [{ requestTxn: wrapped(txn, levels - 1) }] };

function sending(txn: Txn, times = 1): Action {
  const request = TxnRequest.encode(txn);
  return async (server) => {
    for (let i = 0; i < times; i++) await call(server, "KV/Txn", request);
  };
}

const put = (key: Uint8Array): Op => ({ requestPut: { key, value } });
const deletion = (key: Uint8Array): Op => ({ requestDeleteRange: { key } });
const condition = (range: { key: Uint8Array; rangeEnd?: Uint8Array }): Op => ({
  requestTxn: { compare: [{ ...range, target: CompareTarget.VALUE, value }] },
});

const REQUESTS: Readonly<Record<string, Action>> = {
  "1800 puts, 200 times": sending(tree(1800, put), 200),
  "60,000 puts": sending(tree(KEYS, put)),
  "60,000 puts, 40 levels down": sending(wrapped(tree(KEYS, put), 40)),
  "60,000 deletions": sending(tree(KEYS, deletion)),
  "60,000 deletions, 40 levels down": sending(wrapped(tree(KEYS, deletion), 40)),
  "30,000 puts and 30,000 deletions": sending(tree(KEYS, (key) => (key.at(-1)! % 2 === 0 ? put(key) : deletion(key)))),
  "60,000 gets": sending(tree(KEYS, (key) => ({ requestRange: { key } }))),
  "60,000 conditions": sending(tree(KEYS, (key) => condition({ key }))),
  "1000 conditions on 100 keys each": sending(tree(1000, () => condition({ key: keyOf(0), rangeEnd: keyOf(100) }))),
  "1000 counts of all keys": sending(tree(1000, () => ({ requestRange: { ...all, countOnly: true } }))),
  "1000 deletions of all keys": sending(tree(1000, () => ({ requestDeleteRange: all }))),
  "350,000 empty transactions": sending(tree(350_000, () => ({ requestTxn: {} }))),
};

const prepare: Action = (server) => fill(server, KEYS, (i) => ({ key: keyOf(i), value }));
const cases = Object.entries(REQUESTS).map(([name, request]) => ({ name, prepare, request }));
await measureCases(cases, options, positionals[0]);
