/** All changes of the load's keys by revision, from a watch that starts at the first revision. */
import { utf8Text } from "../../../src/base/bytes.ts";
import { EventType } from "../../../src/base/proto/generated/kv.ts";
import { WatchCreateRequest, WatchRequest } from "../../../src/base/proto/generated/rpc.ts";
import { GrpcJsClient } from "../../support/grpc-js-client.ts";
import type { ProcessMember } from "../process-cluster.ts";
import type { Change, Revisions } from "./history.ts";
import { LOAD_RANGE } from "./load.ts";
import { starvation } from "./starvation.ts";

const LIMIT_MS = 60_000;

/**
 * Rejects if the watch is cancelled, goes backwards, or does not reach the revision in time. CPU waits extend the
 * limit: fifty rounds leave ten thousand revisions of several kilobytes, and next to thirty busy processes a member got
 * only 6% of the CPU time that it needed.
 */
export function watchRevisions({ address, process }: ProcessMember, to: number): Promise<Revisions> {
  const endpoint = address.client;
  const endMs = performance.now() + LIMIT_MS;
  const starved = starvation([process?.pid]);
  return new Promise((resolve, reject) => {
    const found = new Map<number, Change[]>();
    const client = new GrpcJsClient(endpoint);
    const stream = client.watch();
    const end = (error?: Error): void => {
      clearTimeout(timer);
      stream.cancel();
      client.close();
      if (error === undefined) resolve(found);
      else reject(error);
    };
    const check = (): void => {
      const leftMs = endMs + starved() - performance.now();
      if (leftMs > 0) timer = setTimeout(check, leftMs);
      else end(new Error(`${endpoint}: the watch is at revision ${newest}, not at ${to}`));
    };
    let timer = setTimeout(check, LIMIT_MS);
    // grpc-js reports our own cancellation as an error, after `end` has run.
    stream.on("error", end);
    let newest = 0;
    stream.on("data", (response: { events: unknown[]; canceled: boolean; cancelReason: string }) => {
      if (response.canceled) end(new Error(`${endpoint}: the watch was cancelled: ${response.cancelReason}`));
      for (const event of response.events as {
        type: number;
        kv: { key: Uint8Array; value: Uint8Array; modRevision: number };
      }[]) {
        const { key, value, modRevision } = event.kv;
        if (modRevision < newest) end(new Error(`${endpoint}: revision ${modRevision} behind ${newest}`));
        newest = modRevision;
        const change = { key: utf8Text(key), value: event.type === EventType.DELETE ? undefined : utf8Text(value) };
        const changes = found.get(modRevision);
        if (changes === undefined) found.set(modRevision, [change]);
        else changes.push(change);
      }
      if (newest >= to) end();
    });
    const createRequest = WatchCreateRequest.create({ ...LOAD_RANGE, startRevision: 1 });
    stream.write(WatchRequest.create({ createRequest }));
  });
}
