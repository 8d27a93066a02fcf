/**
 * The CPU time that the accounting of clients adds to a put, with one client and with 10,000.
 *
 *   node bench/client-accounting.ts [--put-us 20]
 *
 * The difference between two whole members would drown in the noise. So this runs all that a put does for the
 * accounting, and the ledger's work of each second. `--put-us` is the cost of a put, from `bench/throughput.ts`.
 */
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { PutRequest } from "../src/base/proto/generated/rpc.ts";
import { RequestField } from "../src/etcd/state/apply/raft-request.ts";
import { ClientMeter } from "../src/features/clients/client-meter.ts";
import { Ledger } from "../src/features/clients/rules/ledger.ts";
import { ResourceSampler } from "../src/features/clients/rules/resource-sampler.ts";
import type { ServerCall } from "../src/wire/grpc/server-call.ts";

const { values } = parseArgs({ options: { "put-us": { type: "string", default: "20" } } });
const PUT_US = Number(values["put-us"]);
const SECONDS = 100;
const PUT = PutRequest.encode({ key: utf8("/registry/pods/default/web"), value: new Uint8Array(256) });
const POSITION = { field: RequestField.Put, start: 0, end: PUT.length };

function measure(clients: number, addresses: number): number {
  const accounts = { ledger: new Ledger(0), sampler: new ResourceSampler(() => undefined) };
  const calls = Array.from({ length: clients }, (_, at) => {
    const host = at % addresses;
    const connection = { remoteAddress: `10.0.${host >> 8}.${host & 255}:${at}`, localAddress: "", tls: undefined };
    return { connection, metadata: () => "grpc-go/1.76.0" } as unknown as ServerCall;
  });
  const perSecond = Math.round(1e6 / PUT_US);
  const run = (): void => {
    for (let second = 0; second < SECONDS; second++) {
      for (let at = 0; at < perSecond; at++) {
        const meter = ClientMeter.of(calls[at % clients]!, accounts);
        meter.wrote(0.003 + (at % 97) * 1e-5, POSITION, PUT);
        meter.sent(30);
        meter.finished();
      }
      accounts.ledger.beginPeriod(1000 * second);
      accounts.sampler.beginPeriod();
    }
  };
  run();
  const before = process.cpuUsage();
  run();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / (SECONDS * perSecond);
}

for (const [clients, addresses] of [
  [1, 1],
  [10_000, 10],
  [10_000, 10_000],
] as const) {
  const us = measure(clients, addresses);
  const share = ((100 * us) / PUT_US).toFixed(2);
  console.log(`${clients} connections from ${addresses} addresses: ${Math.round(1000 * us)} ns a put, ${share}%`);
}
