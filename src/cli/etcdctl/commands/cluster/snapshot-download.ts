/** The download of `snapshot save`, with the retries and error texts of etcd's etcdctl. */
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import { sleep } from "../../../../base/io/clock.ts";
import { fileErrorText } from "../../../../base/io/node/file-error.ts";
import { humanBytes } from "../../../../base/text/human-bytes.ts";
import { SnapshotCurrency } from "../../../../client/admin/member-currency.ts";
import { GrpcError } from "../../../../wire/client/grpc-error.ts";
import { type BodyLink, responseBody, StreamEnded } from "../../../../wire/client/response-body.ts";
import {
  ATTEMPT_PAUSE_MS,
  CHECKSUM_BYTES,
  ChecksumMismatch,
  downloadSnapshot,
  type SnapshotSource,
} from "../../../../wire/client/snapshot-download.ts";
import { firstAttemptLimits, onlyAttemptLimits } from "../../../../wire/client/snapshot-limits.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { clientError, deadlineExceeded } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { type Deadline, hasPassed } from "../../connection/deadline.ts";
import { clock } from "../../connection/session.ts";
import { Progress } from "../../terminal/progress.ts";

const SECTOR_BYTES = 512;
const RETRY_MS = 100;
const RETRY_MS_MAX = 2000;

export interface Source {
  readonly connection: Connection;
  /** The deadline for the whole download. */
  readonly deadline: Deadline;
  /** Returns the deadline for connecting and starting a stream from now on, including retries. */
  readonly startBy: () => Deadline;
}

/** A file or stdout. */
export interface Target {
  readonly name: string;
  /** Writes the bytes at an offset, or a first part of them. */
  write(bytes: Uint8Array, at: number): Promise<{ bytesWritten: number }>;
  /** Discards what was written. Without it, the download has only one attempt. */
  truncate?(): Promise<void>;
}

export interface Downloaded {
  readonly version: string;
  readonly currency: SnapshotCurrency;
}

/** Creates the error with which `snapshot save` exits when it has no snapshot. */
export function snapshotError(reason: string): CommandExit {
  return new CommandExit(ExitCode.Interrupted, reason);
}

/** Downloads a snapshot. Retries while the server is unavailable before the first byte, because it may be back soon. */
export async function download(source: Source, target: Target, sizeBytes: number | undefined): Promise<Downloaded> {
  const { connection, deadline } = source;
  const progress = new Progress(clock);
  let startBy = source.startBy();
  let [bytes, remainingBytes, version] = [0, 0, ""];
  const link: BodyLink<ReturnType<Connection["open"]>> = {
    open: (path, listener, { timeoutMs }) => connection.open(path, listener, deadline, undefined, timeoutMs),
  };
  const member: SnapshotSource = {
    body: (call) => responseBody(link, clock, call),
    onResponse(response) {
      version ||= response.version;
      remainingBytes = Number(response.remainingBytes);
    },
  };
  const throwWriteError = (error: unknown): never => {
    if (error instanceof CommandExit) throw error;
    throw snapshotError(`could not write snapshot: write ${target.name}: ${fileErrorText(error)}`);
  };
  const store = async (chunks: AsyncIterable<Uint8Array>): Promise<Downloaded> => {
    const currency = new SnapshotCurrency();
    try {
      for await (const chunk of chunks) {
        currency.take(chunk);
        for (const start = bytes; bytes < start + chunk.length;)
          bytes += (await target.write(chunk.subarray(bytes - start), bytes).catch(throwWriteError)).bytesWritten;
        progress.show(`snapshot: ${humanBytes(bytes)} of ${humanBytes(bytes + remainingBytes)}`);
      }
    } finally {
      progress.end();
    }
    if (bytes % SECTOR_BYTES !== CHECKSUM_BYTES) throw checksumError(bytes);
    return { version, currency };
  };
  const restart = async (failure: Error): Promise<void> => {
    if (target.truncate === undefined || hasPassed(deadline, clock)) throw failure;
    connection.disconnect();
    await pause(ATTEMPT_PAUSE_MS, deadline);
    await target.truncate().catch(throwWriteError);
    bytes = 0;
    startBy = source.startBy();
    await connection.ready(startBy);
  };
  const limits = target.truncate === undefined ? onlyAttemptLimits(sizeBytes) : firstAttemptLimits(sizeBytes ?? 0);
  for (let pauseMs = RETRY_MS; ; pauseMs = Math.min(2 * pauseMs, RETRY_MS_MAX)) {
    await connection.ready(startBy);
    try {
      return await downloadSnapshot(member, { clock, limits, form: "snapshot", store, restart });
    } catch (error) {
      if (error instanceof ChecksumMismatch) throw checksumError(bytes);
      const status = error instanceof StreamEnded ? (error.cause ?? error) : error;
      if (status instanceof StreamEnded) throw snapshotError(`could not write snapshot: ${status.message}`);
      if (!(status instanceof GrpcError)) throw error;
      const failure = clientError(status, deadline !== undefined);
      if (bytes > 0) throw snapshotError(`could not write snapshot: ${failure.message}`);
      // Report the stream's gRPC status unchanged.
      if (failure.code !== GrpcCode.Unavailable) throw failure.cause ? snapshotError(status.message) : failure;
      await pause(pauseMs, startBy);
      if (hasPassed(startBy, clock)) throw deadline === undefined ? failure : deadlineExceeded();
    }
  }
}

function checksumError(bytes: number): CommandExit {
  if (bytes % SECTOR_BYTES !== CHECKSUM_BYTES) return snapshotError(`sha256 checksum not found [bytes: ${bytes}]`);
  return snapshotError("sha256 checksum does not match the received data");
}

function pause(ms: number, deadline: Deadline): Promise<void> {
  return sleep(clock, Math.max(0, Math.min(ms, (deadline ?? Number.POSITIVE_INFINITY) - clock.now())));
}
