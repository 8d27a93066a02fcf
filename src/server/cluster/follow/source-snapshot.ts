/**
 * Downloads one snapshot of the source cluster for a standby. The caller, `Source`, has already charged the download to
 * the read budget (`source-budget.ts`).
 */
import { createHash } from "node:crypto";
import { concatBytes, EMPTY_BYTES, equalBytes } from "../../../base/bytes.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { FieldStream } from "../../../codec/grpc/field-stream.ts";
import { STALL_MS, willMissDeadline } from "../../../core/follow/source-budget.ts";
import type { Clock } from "../../../io/clock.ts";
import { TransferMeter } from "../../../io/transfer-meter.ts";
import { type BodyRequest, StreamEnded } from "../../../net/transport/client/response-body.ts";
import type { SnapshotRoute } from "../../../net/transport/client/snapshot-route.ts";
import { MaintenanceService } from "../../../proto/generated/rpc.ts";
import type { BudgetKeeper } from "./budget-keeper.ts";
import type { SourceCalls } from "./source-calls.ts";

const SHA256_BYTES = 32;
const SNAPSHOT_BLOB = 3;

export interface SnapshotParts {
  readonly clock: Clock;
  readonly budget: BudgetKeeper;
  /** Chooses between gRPC and the HTTP gateway for the download. Shared by all connections. */
  readonly route: SnapshotRoute;
}

/** Yields the database without the trailing checksum. Throws at the end if the checksum does not match. */
export async function* snapshotChunks(
  calls: SourceCalls,
  { clock, budget, route }: SnapshotParts,
  { totalBytes, isStockEtcd }: { readonly totalBytes: number; readonly isStockEtcd: boolean },
): AsyncGenerator<Uint8Array> {
  const timeoutMs = budget.snapshotTimeoutMs(totalBytes);
  const meter = new TransferMeter(clock, totalBytes);
  const reasonToEnd = (): string | undefined => {
    if (meter.silentMs >= STALL_MS) return `it has stood still for ${STALL_MS / 1000} s`;
    return willMissDeadline(meter.transfer, timeoutMs)
      ? `it would take more than ${Math.round(timeoutMs / 1000)} s`
      : undefined;
  };
  const limits = { timeoutMs, reasonToEnd };
  const blobs = route.blobs({
    endpoint: calls.endpoint,
    isStockEtcdOverTls: isStockEtcd && /^(https|unixs):/i.test(calls.endpoint),
    gateway: (call) => calls.body({ ...call, ...limits }),
    grpc: () => grpcBlobs(calls, limits),
  });
  const hash = createHash("sha256");
  let tail = EMPTY_BYTES;
  let end: "complete" | "late" | "failed" = "failed";
  try {
    for await (const arrived of blobs) {
      meter.setBusy(true);
      const bytes = concatBytes([tail, ...arrived]);
      meter.received(bytes.length - tail.length);
      const database = bytes.subarray(0, -SHA256_BYTES);
      tail = bytes.slice(database.length);
      hash.update(database);
      if (database.length > 0) yield database;
      meter.setBusy(false);
    }
    if (!equalBytes(tail, hash.digest())) throw new Error(`the snapshot of ${calls.endpoint} has a wrong checksum`);
    end = "complete";
  } catch (error) {
    if (!(error instanceof StreamEnded)) throw error;
    end = "late";
    const progress = `${humanBytes(meter.transfer.receivedBytes)} of ${humanBytes(totalBytes)}`;
    throw new StreamEnded(`gave up the snapshot of ${calls.endpoint} after ${progress}: ${error.message}`);
  } finally {
    await budget.endSnapshot(meter.stop(), end);
  }
}

type Limits = Pick<BodyRequest, "timeoutMs" | "reasonToEnd">;

/** Yields the snapshot data in each network chunk. A chunk without such data yields an empty array. */
async function* grpcBlobs(calls: SourceCalls, limits: Limits): AsyncGenerator<Uint8Array[]> {
  const call = { path: MaintenanceService.snapshot.path, request: EMPTY_BYTES, isBidirectional: false };
  const fields = new FieldStream();
  for await (const chunk of calls.body({ ...call, ...limits }))
    yield [...fields.push(chunk)].flatMap(({ number, bytes }) => (number === SNAPSHOT_BLOB ? [bytes] : []));
}
