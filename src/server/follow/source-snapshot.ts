/** One snapshot of the source, for `Source`, which has charged it to the budget. */
import { createHash } from "node:crypto";
import { concatBytes, EMPTY_BYTES, equalBytes } from "../../base/bytes.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { FieldStream } from "../../codec/grpc/field-stream.ts";
import { isHopeless, STALL_MS, type Transfer } from "../../core/follow/source-budget.ts";
import type { Clock } from "../../io/clock.ts";
import { MaintenanceService } from "../../proto/generated/rpc.ts";
import type { BudgetKeeper } from "./budget-keeper.ts";
import { StreamEnded } from "./follow-errors.ts";
import type { SourceCalls } from "./source-calls.ts";
import type { BodyRequest } from "./source-link.ts";

const SHA256_BYTES = 32;
const SNAPSHOT_BLOB = 3;

/**
 * On a TLS port that also serves HTTP, as kubeadm's does, stock etcd does not end a gRPC stream at its deadline while
 * the client reads nothing. Its JSON gateway does, because it is a gRPC client of that port itself.
 */
const GATEWAY_PATH = "/v3/maintenance/snapshot";

export interface SnapshotParts {
  readonly clock: Clock;
  readonly budget: BudgetKeeper;
  /** Over all connections. After a failure in the gateway's response, the next snapshot does without it. */
  readonly gateway: { hasFailed: boolean };
}

/** The database without its checksum. It ends without an error only if that is right. */
export async function* snapshotChunks(
  calls: SourceCalls,
  { clock, budget, gateway }: SnapshotParts,
  { totalBytes, isStockEtcd }: { readonly totalBytes: number; readonly isStockEtcd: boolean },
): AsyncGenerator<Uint8Array> {
  const timeoutMs = budget.snapshotTimeoutMs(totalBytes);
  const startMs = clock.now();
  let [receivedBytes, movedMs, pauseMsMax] = [0, startMs, 0];
  const transfer = (): Transfer => {
    pauseMsMax = Math.max(pauseMsMax, clock.now() - movedMs);
    return { totalBytes, receivedBytes, elapsedMs: clock.now() - startMs, pauseMsMax };
  };
  const reasonToEnd = (): string | undefined => {
    if (clock.now() - movedMs >= STALL_MS) return `it has stood still for ${STALL_MS / 1000} s`;
    return isHopeless(transfer(), timeoutMs) ? `it would take more than ${Math.round(timeoutMs / 1000)} s` : undefined;
  };
  const limits = { timeoutMs, reasonToEnd };
  async function* blobs(): AsyncGenerator<Uint8Array[]> {
    const triesGateway = isStockEtcd && /^(https|unixs):/i.test(calls.endpoint) && !gateway.hasFailed;
    gateway.hasFailed = false;
    try {
      if (triesGateway) return yield* gatewayBlobs(calls, limits);
    } catch (error) {
      if (error instanceof StreamEnded) throw error;
      gateway.hasFailed = receivedBytes > 0;
      // Otherwise it is switched off, on another port, or refuses this login.
      if (gateway.hasFailed) throw error;
    }
    yield* grpcBlobs(calls, limits);
  }
  const hash = createHash("sha256");
  let tail = EMPTY_BYTES;
  let end: "complete" | "late" | "failed" = "failed";
  try {
    for await (const arrived of blobs()) {
      ({ pauseMsMax } = transfer());
      const bytes = concatBytes([tail, ...arrived]);
      [receivedBytes, movedMs] = [receivedBytes + bytes.length - tail.length, clock.now()];
      const database = bytes.subarray(0, -SHA256_BYTES);
      tail = bytes.slice(database.length);
      hash.update(database);
      if (database.length > 0) yield database;
    }
    if (!equalBytes(tail, hash.digest())) throw new Error(`the snapshot of ${calls.endpoint} has a wrong checksum`);
    end = "complete";
  } catch (error) {
    if (!(error instanceof StreamEnded)) throw error;
    end = "late";
    const progress = `${humanBytes(receivedBytes)} of ${humanBytes(totalBytes)}`;
    throw new StreamEnded(`gave up the snapshot of ${calls.endpoint} after ${progress}: ${error.message}`);
  } finally {
    await budget.endSnapshot(transfer(), end);
  }
}

type Limits = Pick<BodyRequest, "timeoutMs" | "reasonToEnd">;

/** Yields for each chunk of the response, also if that completes no blob. */
async function* grpcBlobs(calls: SourceCalls, limits: Limits): AsyncGenerator<Uint8Array[]> {
  const call = { path: MaintenanceService.snapshot.path, request: EMPTY_BYTES, isBidirectional: false };
  const fields = new FieldStream();
  for await (const chunk of calls.body({ ...call, ...limits }))
    yield [...fields.push(chunk)].flatMap(({ number, bytes }) => (number === SNAPSHOT_BLOB ? [bytes] : []));
}

/** Each line of the response is `{"result":{"blob":BASE64}}`, or an error. */
async function* gatewayBlobs(calls: SourceCalls, limits: Limits): AsyncGenerator<Uint8Array[]> {
  let rest = "";
  for await (const chunk of calls.body({ path: GATEWAY_PATH, request: undefined, isBidirectional: false, ...limits })) {
    const lines = (rest + Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString("latin1")).split("\n");
    rest = lines.pop()!;
    yield lines.map((line) => {
      const blob: unknown = JSON.parse(line)?.result?.blob;
      if (typeof blob !== "string")
        throw new Error(`the snapshot of ${calls.endpoint} has failed: ${line.slice(0, 200)}`);
      return Buffer.from(blob, "base64");
    });
  }
}
