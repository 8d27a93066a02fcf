/**
 * Downloads a snapshot from the Maintenance service to a file and verifies it: the last 32 bytes are the SHA-256 of the
 * preceding bytes. The stream is paused while disk writes lag (back-pressure), so memory stays bounded.
 */
import { createHash } from "node:crypto";
import { equalBytes } from "../../../../base/bytes.ts";
import { deferred } from "../../../../base/deferred.ts";
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import { humanBytes } from "../../../../base/text/human-bytes.ts";
import { SnapshotCurrency } from "../../../../client/admin/member-currency.ts";
import { sleep } from "../../../../io/clock.ts";
import type { IncrementalSync } from "../../../../io/incremental-sync.ts";
import { fileErrorText } from "../../../../io/node/file-error.ts";
import type { GrpcClientCall } from "../../../../net/transport/client/grpc-client-call.ts";
import { GrpcError } from "../../../../net/transport/client/grpc-error.ts";
import { ATTEMPT_PAUSE_MS, type SnapshotLimits } from "../../../../net/transport/client/snapshot-limits.ts";
import { MaintenanceService, SnapshotRequest, SnapshotResponse } from "../../../../proto/generated/rpc.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { ClientError, clientError, deadlineExceeded } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { type Deadline, hasPassed } from "../../connection/deadline.ts";
import { clock } from "../../connection/session.ts";
import { Progress } from "../../terminal/progress.ts";

export const SHA256_BYTES = 32;
/**
 * The limit on bytes received but not yet written. With 8 MiB the process grew to 150-183 MB; with this value it grows
 * to 105 MB at the same speed (bench/tools.ts).
 */
const QUEUE_BYTES_MAX = 2 * 1024 * 1024;
const RETRY_MS = 100;
const RETRY_MS_MAX = 2000;

export interface DownloadLimits {
  /** The deadline for the whole download. */
  readonly deadline: Deadline;
  /** The deadline for connecting and starting the stream, including retries. */
  readonly startBy: Deadline;
  /** Returns a new `startBy` deadline when the download is restarted. */
  readonly restartBy: () => Deadline;
}

/** The destination of a download: a file or stdout. A write may be partial. */
export interface DownloadTarget {
  writev(chunks: readonly Uint8Array[], at: number): Promise<{ bytesWritten: number }>;
  /** Discards the written data before the download restarts. */
  truncate?(): Promise<void>;
}

/** Creates the error with which `snapshot save` exits when it has no snapshot. */
export function snapshotError(reason: string): CommandExit {
  return new CommandExit(ExitCode.Interrupted, reason);
}

export function writeFailure(path: string, error: unknown): CommandExit {
  if (error instanceof CommandExit) return error;
  return snapshotError(`could not write snapshot: write ${path}: ${fileErrorText(error)}`);
}

/** Downloads one snapshot into one file. */
export class SnapshotDownload {
  readonly #file: DownloadTarget;
  readonly #path: string;
  readonly #syncs: IncrementalSync;
  #hash: ReturnType<typeof createHash>;
  readonly #progress: Progress;
  #queue: Uint8Array[];
  #queueBytes: number;
  #writing: Promise<void> | undefined;
  #call: GrpcClientCall | undefined;
  #paused: boolean;
  #failure: CommandExit | undefined;
  #remainingBytes: number;
  #writtenBytes: number;
  /** The last 32 bytes received. They are not hashed yet, because they may be the checksum. */
  #tail: Uint8Array;
  bytes: number;
  version: string;
  currency: SnapshotCurrency;

  /**
   * `syncs` fsyncs the file at intervals during the download. It must report its failures as a {@link snapshotError}.
   */
  constructor(file: DownloadTarget, path: string, syncs: IncrementalSync) {
    this.#file = file;
    this.#path = path;
    this.#syncs = syncs;
    this.#hash = createHash("sha256");
    this.#progress = new Progress(clock);
    this.#queue = [];
    this.#queueBytes = 0;
    this.#writing = undefined;
    this.#call = undefined;
    this.#paused = false;
    this.#failure = undefined;
    this.#remainingBytes = 0;
    this.#writtenBytes = 0;
    this.#tail = new Uint8Array(0);
    this.bytes = 0;
    this.version = "";
    this.currency = new SnapshotCurrency();
  }

  /**
   * Runs the download. If the server is unavailable before the first byte, retries with backoff, because it may be back
   * soon. After a later failure, starts over only if the attempt was too slow for the time limits in `attempts`
   * (snapshot-limits.ts).
   */
  async run(connection: Connection, limits: DownloadLimits, attempts: SnapshotLimits): Promise<void> {
    const { deadline } = limits;
    let { startBy } = limits;
    for (let pauseMs = RETRY_MS; ; pauseMs = Math.min(2 * pauseMs, RETRY_MS_MAX)) {
      await connection.ready(startBy);
      let failure: ClientError | undefined;
      try {
        failure = await this.#receive(connection, deadline, attempts);
        attempts.end();
      } catch (error) {
        if (!attempts.end() || this.#failure !== undefined || hasPassed(deadline, clock)) throw error;
        connection.disconnect();
        await sleep(clock, Math.min(ATTEMPT_PAUSE_MS, (deadline ?? Number.POSITIVE_INFINITY) - clock.now()));
        await this.#discard();
        startBy = deadline ?? limits.restartBy();
        continue;
      }
      if (failure === undefined) return;
      await sleep(clock, Math.max(0, Math.min(pauseMs, (startBy ?? Number.POSITIVE_INFINITY) - clock.now())));
      if (hasPassed(startBy, clock)) throw deadline === undefined ? failure : deadlineExceeded();
    }
  }

  async #discard(): Promise<void> {
    await this.#file.truncate?.().catch((error: unknown) => Promise.reject(writeFailure(this.#path, error)));
    this.#hash = createHash("sha256");
    this.#tail = new Uint8Array(0);
    this.#paused = false;
    this.bytes = this.#writtenBytes = 0;
    this.currency = new SnapshotCurrency();
  }

  /**
   * Receives one stream. Resolves to undefined on success, or to the error if the server was unavailable before the
   * first byte. Other failures reject.
   */
  async #receive(
    connection: Connection,
    deadline: Deadline,
    attempts: SnapshotLimits,
  ): Promise<ClientError | undefined> {
    const { promise, resolve, reject } = deferred<void>();
    const timeoutMs = attempts.begin(() => this.#call?.cancel());
    this.#call = await connection.open(
      MaintenanceService.snapshot.path,
      {
        onMessage: (bytes) => {
          attempts.received(bytes.length);
          this.#take(SnapshotResponse.decode(bytes), attempts);
        },
        onEnd: (status) => {
          if (status.code === GrpcCode.OK) resolve();
          else reject(clientError(new GrpcError(status), deadline !== undefined));
        },
      },
      deadline,
      undefined,
      timeoutMs,
    );
    this.#call.sendLast(SnapshotRequest.encode({}));
    try {
      await promise;
    } catch (cause) {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.bytes === 0) {
        if (cause instanceof ClientError && cause.code === GrpcCode.Unavailable) return cause;
        // Report the stream's gRPC status unchanged.
        throw cause instanceof ClientError && cause.cause instanceof GrpcError
          ? snapshotError(cause.cause.message)
          : cause;
      }
      throw snapshotError(`could not write snapshot: ${(cause as Error).message}`);
    } finally {
      while (this.#writing !== undefined) await this.#writing;
      this.#progress.end();
    }
    if (this.#failure !== undefined) throw this.#failure;
    return undefined;
  }

  checksumMatches(): boolean {
    return equalBytes(new Uint8Array(this.#hash.digest()), this.#tail);
  }

  #take(reply: SnapshotResponse, attempts: SnapshotLimits): void {
    if (this.version === "") this.version = reply.version;
    const { blob } = reply;
    if (blob.length === 0) return;
    this.bytes += blob.length;
    this.currency.take(blob);
    this.#remainingBytes = Number(reply.remainingBytes);
    this.#queue.push(blob);
    this.#queueBytes += blob.length;
    if (this.#queueBytes >= QUEUE_BYTES_MAX && !this.#paused) {
      this.#paused = true;
      attempts.setBusy?.(true);
      this.#call?.pauseReceiving();
    }
    this.#writing ??= this.#drain(attempts);
    const total = this.bytes + this.#remainingBytes;
    this.#progress.show(`snapshot: ${humanBytes(this.bytes)} of ${humanBytes(total)}`);
  }

  async #drain(attempts: SnapshotLimits): Promise<void> {
    try {
      while (this.#queue.length > 0) {
        const chunks = this.#queue;
        const bytes = this.#queueBytes;
        this.#queue = [];
        this.#queueBytes = 0;
        for (const chunk of chunks) this.#digest(chunk);
        this.#writtenBytes += await writeAll(this.#file, chunks, this.#writtenBytes);
        await this.#syncs.wrote(bytes);
        if (this.#paused) {
          this.#paused = false;
          attempts.setBusy?.(false);
          this.#call?.resumeReceiving();
        }
      }
    } catch (error) {
      this.#failure = writeFailure(this.#path, error);
      this.#queue = [];
      this.#call?.cancel();
    } finally {
      this.#writing = undefined;
    }
  }

  /** Hashes everything but the last 32 bytes seen, which may be the checksum itself. */
  #digest(chunk: Uint8Array): void {
    if (chunk.length >= SHA256_BYTES) {
      this.#hash.update(this.#tail);
      this.#hash.update(chunk.subarray(0, chunk.length - SHA256_BYTES));
      this.#tail = chunk.slice(chunk.length - SHA256_BYTES);
      return;
    }
    const joined = Buffer.concat([this.#tail, chunk]);
    const kept = Math.min(SHA256_BYTES, joined.length);
    this.#hash.update(joined.subarray(0, joined.length - kept));
    this.#tail = joined.subarray(joined.length - kept);
  }
}

/** Writes all chunks at offset `start`, continuing after partial writes. Resolves to their total size in bytes. */
export async function writeAll(file: DownloadTarget, chunks: readonly Uint8Array[], start: number): Promise<number> {
  const { bytesWritten } = await file.writev(chunks, start);
  let offset = 0;
  for (const chunk of chunks) {
    for (let at = Math.max(0, bytesWritten - offset); at < chunk.length;)
      at += (await file.writev([chunk.subarray(at)], start + offset + at)).bytesWritten;
    offset += chunk.length;
  }
  return offset;
}
