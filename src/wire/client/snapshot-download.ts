/**
 * Downloads a snapshot by the Snapshot RPC, within time limits (snapshot-limits.ts), and verifies it. A snapshot is a
 * database file, followed by the SHA-256 of that file.
 */
import { createHash } from "node:crypto";
import { concatBytes, EMPTY_BYTES, equalBytes } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import type { Clock } from "../../base/io/clock.ts";
import { MaintenanceService, SnapshotResponse } from "../../base/proto/generated/rpc.ts";
import { LateAttempts } from "../../base/transfer-speed.ts";
import { GrpcError } from "./grpc-error.ts";
import { type BodyRequest, StreamEnded } from "./response-body.ts";
import { SnapshotAttempt, type SnapshotLimits } from "./snapshot-limits.ts";
import type { SnapshotRoute } from "./snapshot-route.ts";

export const CHECKSUM_BYTES = 32;
/** The pause between attempts, which lets a waiting defragmentation run first. */
export const ATTEMPT_PAUSE_MS = 5000;
const GRPC_CALL = { path: MaintenanceService.snapshot.path, request: EMPTY_BYTES, isBidirectional: false };

export class ChecksumMismatch extends ToolError {}

/** A "snapshot" ends with its checksum, and a "database" does not. */
type Form = "snapshot" | "database";

/** The member that a snapshot comes from. */
export interface SnapshotSource {
  /** Makes a call with the caller's login, and returns its `responseBody`. */
  body(call: BodyRequest): AsyncIterable<Uint8Array>;
  /** Set for stock etcd on a TLS port, to prefer its JSON gateway. */
  readonly gateway?: { readonly route: SnapshotRoute; readonly endpoint: string } | undefined;
  /** Sees each gRPC response. */
  onResponse?(response: SnapshotResponse): void;
}

/** Yields a snapshot in the given form. Throws ChecksumMismatch at the end, unless it matches its checksum. */
export async function* verifiedChunks(snapshot: AsyncIterable<Uint8Array>, form: Form): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  /** The last bytes so far. They are not hashed yet, because they may be the checksum. */
  let tail = EMPTY_BYTES;
  for await (const chunk of snapshot) {
    const length = Math.max(0, tail.length + chunk.length - CHECKSUM_BYTES);
    const [ofTail, ofChunk] = [tail.subarray(0, length), chunk.subarray(0, Math.max(0, length - tail.length))];
    hash.update(ofTail).update(ofChunk);
    tail = concatBytes([tail.subarray(ofTail.length), chunk.subarray(ofChunk.length)]);
    const bytes = form === "snapshot" ? chunk : concatBytes([ofTail, ofChunk]);
    if (bytes.length > 0) yield bytes;
  }
  if (!equalBytes(hash.digest(), tail)) throw new ChecksumMismatch("the snapshot does not match its SHA-256 checksum");
}

/**
 * Makes one Snapshot call, and stops the attempt's meter at its end. Throws StreamEnded if the call exceeds a limit,
 * GrpcError or ChecksumMismatch.
 */
export async function* snapshotChunks(
  source: SnapshotSource,
  attempt: SnapshotAttempt,
  form: Form,
): AsyncGenerator<Uint8Array> {
  const { meter } = attempt;
  const limits = { ...attempt.limits, reasonToEnd: () => attempt.reasonToEnd() };
  const contentOf = (message: Uint8Array): Uint8Array => {
    const response = SnapshotResponse.decode(message);
    source.onResponse?.(response);
    return response.blob;
  };
  const grpc = () => source.body({ ...GRPC_CALL, ...limits, contentOf });
  const { route, endpoint = "" } = source.gateway ?? {};
  const blobs = route?.blobs({ endpoint, grpc, gateway: (call) => source.body({ ...call, ...limits }) }) ?? grpc();
  async function* metered(): AsyncGenerator<Uint8Array> {
    for await (const chunk of blobs) {
      meter.received(chunk.length);
      meter.setBusy(true);
      yield chunk;
      meter.setBusy(false);
    }
  }
  try {
    yield* verifiedChunks(metered(), form);
  } finally {
    meter.stop();
  }
}

export interface RestartedDownload<T> {
  readonly clock: Clock;
  readonly limits: SnapshotLimits;
  readonly form: Form;
  /** Consumes the chunks of one attempt, in place of those of the previous one. */
  store(chunks: AsyncIterable<Uint8Array>): Promise<T>;
  /**
   * Runs before each further attempt, and may throw to end the download. It must wait {@link ATTEMPT_PAUSE_MS} and
   * replace the connection: on a slow link, the bytes in flight would delay the next attempt for minutes.
   */
  restart(failure: Error): Promise<void>;
}

/** Downloads a snapshot. Starts over after an attempt that was too slow for its limits, or that the gateway broke. */
export async function downloadSnapshot<T>(source: SnapshotSource, download: RestartedDownload<T>): Promise<T> {
  const late = new LateAttempts();
  for (let { limits } = download; ;) {
    const attempt = new SnapshotAttempt(download.clock, limits);
    try {
      return await download.store(snapshotChunks(source, attempt, download.form));
    } catch (error) {
      attempt.meter.stop();
      if (!(error instanceof StreamEnded || error instanceof GrpcError)) throw error;
      const next = attempt.nextLimits(late);
      if (next === undefined && source.gateway?.route.hasGatewayFailed !== true) throw error;
      limits = next ?? limits;
      await download.restart(error);
    }
  }
}
