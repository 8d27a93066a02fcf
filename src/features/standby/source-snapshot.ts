/**
 * Downloads one snapshot of the source cluster for a standby. The caller, `Source`, has already charged the download to
 * the read budget (`source-budget.ts`).
 */

import type { Clock } from "../../base/io/clock.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { StreamEnded } from "../../wire/client/response-body.ts";
import { type SnapshotSource, snapshotChunks } from "../../wire/client/snapshot-download.ts";
import { SAMPLE_MS, SnapshotAttempt } from "../../wire/client/snapshot-limits.ts";
import type { SnapshotRoute } from "../../wire/client/snapshot-route.ts";
import type { BudgetKeeper } from "./budget-keeper.ts";
import { STALL_MS } from "./rules/source-budget.ts";
import type { SourceCalls } from "./source-calls.ts";

export interface SnapshotParts {
  readonly clock: Clock;
  readonly budget: BudgetKeeper;
  /** Chooses between gRPC and the HTTP gateway for the download. Shared by all connections. */
  readonly route: SnapshotRoute;
}

/** Yields the database without the trailing checksum. Throws at the end if the checksum does not match. */
export async function* sourceDatabase(
  calls: SourceCalls,
  { clock, budget, route }: SnapshotParts,
  { totalBytes, isStockEtcd }: { readonly totalBytes: number; readonly isStockEtcd: boolean },
): AsyncGenerator<Uint8Array> {
  const { endpoint } = calls;
  const source: SnapshotSource = {
    body: (call) => calls.body(call),
    gateway: isStockEtcd && /^(https|unixs):/i.test(endpoint) ? { route, endpoint } : undefined,
  };
  const timeoutMs = budget.snapshotTimeoutMs(totalBytes);
  const limits = { sizeBytes: totalBytes, timeoutMs, silenceMs: STALL_MS, sampleMs: SAMPLE_MS };
  const attempt = new SnapshotAttempt(clock, limits);
  const { meter } = attempt;
  let end: "complete" | "late" | "failed" = "failed";
  try {
    yield* snapshotChunks(source, attempt, "database");
    end = "complete";
  } catch (error) {
    if (!(error instanceof StreamEnded)) throw error;
    end = "late";
    const progress = `${humanBytes(meter.transfer.receivedBytes)} of ${humanBytes(totalBytes)}`;
    throw new StreamEnded(`gave up the snapshot of ${endpoint} after ${progress}: ${error.message}`);
  } finally {
    await budget.endSnapshot(meter.transfer, end);
  }
}
