/**
 * Measures requests one at a time, each on a new member, on etcd-ts and etcd. Prints a request's seconds, its peak
 * increase in resident memory, and the longest time for which it blocks our event loop. Linux.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { TxnRequest } from "../src/base/proto/generated/rpc.ts";
import { forgetPeak, memoryMiB } from "./figures.ts";
import { killAll, loopDelays, probe, type Server, sleep, start, work } from "./measured-server.ts";

export type Action = (server: Server) => Promise<unknown>;

export interface Case {
  readonly name: string;
  /** A setup step, which is not measured. */
  readonly prepare?: Action;
  readonly request: Action;
  readonly withoutEtcd?: boolean;
}

export const call = ({ channel }: Server, method: string, request: Uint8Array): Promise<Uint8Array> =>
  channel.unary(`/etcdserverpb.${method}`, request, { timeoutMs: 300_000 });
export const txn = (server: Server, request: Parameters<typeof TxnRequest.encode>[0]): Promise<Uint8Array> =>
  call(server, "KV/Txn", TxnRequest.encode(request));

/** `programs` has the servers' paths. If `etcd` is empty, only etcd-ts runs. */
export async function measureCases(
  cases: readonly Case[],
  programs: { ours: string; etcd: string },
  partOfName = "",
): Promise<void> {
  try {
    for (const measured of cases) {
      if (!measured.name.includes(partOfName)) continue;
      const ours = await measure("ours", [process.execPath, "--import", probe, programs.ours], measured);
      const etcd = programs.etcd === "" || measured.withoutEtcd ? "" : await measure("etcd", [programs.etcd], measured);
      console.log(measured.name.padEnd(46) + ours.padEnd(40) + etcd);
    }
  } finally {
    await killAll();
    rmSync(work, { recursive: true, force: true, maxRetries: 3 });
  }
}

async function measure(name: string, command: readonly string[], { prepare, request }: Case): Promise<string> {
  const server = await start(name, command, 23690);
  await prepare?.(server);
  await sleep(1000);
  const isProbed = command.includes(probe);
  if (isProbed) await loopDelays(server);
  forgetPeak(server);
  const [beganMs, before] = [performance.now(), memoryMiB(server).peak];
  await request(server);
  const seconds = (performance.now() - beganMs) / 1000;
  await sleep(100);
  const held = isProbed ? `, held ${(await loopDelays(server)).held.max.toFixed(0)} ms` : "";
  const figures = `${name} ${seconds.toFixed(2)} s, ${(memoryMiB(server).peak - before).toFixed(0)} MiB${held}`;
  await killAll();
  rmSync(join(work, name), { recursive: true });
  return figures;
}
