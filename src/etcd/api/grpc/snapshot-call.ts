/**
 * The Snapshot call of etcdserverpb.Maintenance: streams the database file in blobs, followed by its SHA-256. `etcdctl
 * snapshot save` writes this stream to a file.
 */
import { utf8 } from "../../../base/bytes.ts";
import type { Semaphore } from "../../../base/io/semaphore.ts";
import {
  sizeOfBytesField,
  sizeOfVarintField,
  writeBytesField,
  writeBytesFieldHeader,
  writeVarintField,
} from "../../../base/proto/field.ts";
import { SnapshotRequest } from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import { type CallGate, wireError } from "./call-gate.ts";
import { DrainSignal } from "./drain-signal.ts";
import { malformedMessage } from "./malformed-message.ts";
import { decoded } from "./received-message.ts";

export interface SnapshotSource {
  /**
   * Opens a snapshot. `allocate` supplies the buffer for each chunk, and the consumer must be done with a chunk before
   * it requests the next. Without `allocate`, every chunk gets a new buffer.
   */
  snapshot(allocate?: (bytes: number) => Uint8Array): Promise<DatabaseSnapshot>;
}

/** A consistent copy of the database file, read in chunks. */
export interface DatabaseSnapshot {
  readonly totalBytes: number;
  /** The storage version, such as "3.7.0". Empty for files from releases that did not record one. */
  readonly storageVersion: string;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Returns the SHA-256 of all chunks. Call it once, after the last chunk. */
  digest(): Uint8Array;
  /** Releases the database view that keeps the copy consistent, and stops the iteration of chunks. */
  close(): void;
}

/** etcd sends the file in blobs of this size. */
const BLOB_BYTES = 32 * 1024;

/** Handles a Snapshot call. Nothing is sent until the client has sent its request and half-closed the stream. */
export function openSnapshot(gate: CallGate, source: SnapshotSource, chunkReads: Semaphore, call: ServerCall): void {
  const refusal = gate.admitStream(call, true);
  if (refusal !== undefined) {
    call.fail(refusal);
    return;
  }
  setCallbacks(call, {
    onMessage: (message) => void decoded(call, SnapshotRequest.decode, message, malformedMessage),
    onHalfClose: () => {
      gate.identify(call, (identity, error) => {
        const open = (): Promise<DatabaseSnapshot> => {
          gate.requireAdmin(identity);
          gate.whilePermitted(call, identity, (user) => gate.requireAdmin(user));
          return source.snapshot((bytes) => call.lend(bytes));
        };
        if (error !== undefined) call.fail(error);
        else void streamSnapshot(open, chunkReads, call);
      });
    },
  });
}

async function streamSnapshot(
  open: () => Promise<DatabaseSnapshot>,
  chunkReads: Semaphore,
  call: ServerCall,
): Promise<void> {
  const drain = new DrainSignal(call);
  let snapshot: DatabaseSnapshot | undefined;
  try {
    snapshot = await open();
    const version = utf8(snapshot.storageVersion);
    let remaining = snapshot.totalBytes;
    const send = (blob: Uint8Array): Promise<void> => {
      const head = snapshotResponseHead(remaining, blob.length, version);
      drain.sent(call.send(head.before, blob, head.after));
      return drain.wait();
    };
    const chunks = snapshot.chunks[Symbol.asyncIterator]();
    for (;;) {
      const { done, value: chunk } = await chunkReads.run(() => chunks.next(), call);
      if (done) break;
      call.charge.set("list", chunk.length);
      for (let at = 0; at < chunk.length && !call.finished; at += BLOB_BYTES) {
        const blob = chunk.subarray(at, Math.min(chunk.length, at + BLOB_BYTES));
        remaining -= blob.length;
        await send(blob);
      }
      if (call.finished) return;
    }
    await send(snapshot.digest());
    call.end();
  } catch (error) {
    call.fail(wireError(error, call.method));
  } finally {
    snapshot?.close();
  }
}

/** Encodes the bytes that go before and after the blob in SnapshotResponse{remaining_bytes=2, blob=3, version=4}. */
function snapshotResponseHead(
  remaining: number,
  blobBytes: number,
  version: Uint8Array,
): { before: Uint8Array; after: Uint8Array } {
  const headSize = (remaining > 0 ? sizeOfVarintField(2, remaining) : 0) + sizeOfBytesField(3, blobBytes) - blobBytes;
  const before = new Uint8Array(headSize);
  writeBytesFieldHeader(3, blobBytes, before, remaining > 0 ? writeVarintField(2, remaining, before, 0) : 0);
  const after = new Uint8Array(version.length > 0 ? sizeOfBytesField(4, version.length) : 0);
  if (version.length > 0) writeBytesField(4, version, after, 0);
  return { before, after };
}
