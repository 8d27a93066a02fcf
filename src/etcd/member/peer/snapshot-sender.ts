/**
 * Sends a MsgSnap and its database in one POST request, with back-pressure:
 *
 *   | length n: 8, big-endian | raftpb.Message: n | database file |
 *
 * The receiver responds once it has stored the database and passed the message to Raft. Source: etcd
 * rafthttp/snapshot_sender.go.
 */
import { EMPTY_BYTES, idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Message } from "../../raft/types.ts";
import type { Dialed } from "./dialer.ts";
import { MessageStreamEncoder } from "./format/message-stream.ts";
import { MemberRemovedError } from "./peer-error.ts";
import { requestHeaders } from "./peer-headers.ts";
import type { PeerLink } from "./peer-link.ts";
import { postFailure } from "./post-response.ts";
import { DATABASE_BYTES_HEADER, SNAPSHOT_PATH } from "./snapshot-body.ts";
import { StallWatch } from "./stall-watch.ts";

/**
 * The transfer is aborted if the receiver reads nothing for this long. Once everything is sent, the receiver's liveness
 * is checked at this interval.
 */
const STALL_TIMEOUT_MS = 60_000;

export interface SnapshotDatabase {
  readonly totalBytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

export class SnapshotSender {
  readonly #link: PeerLink;
  readonly #posts = new Set<Dialed>();
  #stopped = false;

  constructor(link: PeerLink) {
    this.#link = link;
  }

  /** Resolves to true once the receiver has stored the snapshot. Never rejects. */
  async send(message: Message, database: SnapshotDatabase): Promise<boolean> {
    const { local, peerId, dialer, picker, clock, logger, status, counters, onUnreachable, onRemoved } = this.#link;
    if (this.#stopped) return false;
    const head = new MessageStreamEncoder().encode([message]);
    const totalBytes = database.totalBytes + head.length;
    const fields = {
      "snapshot-index": message.snapshot?.metadata?.index ?? 0,
      "remote-peer-id": idHex(peerId),
      bytes: totalBytes,
    };
    logger.info("sending database snapshot", fields);
    const startMs = clock.now();
    const base = picker.pick();
    let isSent = false;
    const onStall = (): void => {
      // Once everything is sent, keep waiting while the receiver is active, however slowly it writes to disk. TCP
      // keepalive detects a lost connection. But do not wait if the receiver's Raft stream is connected at another of
      // its URLs, because that proves nothing about the server at this URL.
      const isThere = status.isActive && (picker.streaming ?? base) === base;
      if (isSent && isThere) watch = new StallWatch(clock, STALL_TIMEOUT_MS, onStall);
      else dialed.abort("the receiver stalled");
    };
    let watch = new StallWatch(clock, STALL_TIMEOUT_MS, onStall);
    const body = snapshotBody(head, database.chunks, (isLast) => {
      watch.touch();
      isSent = isLast;
    });
    const dialed = dialer.dial({
      method: "POST",
      url: `${base}${SNAPSHOT_PATH}`,
      headers: {
        "Content-Type": "application/octet-stream",
        [DATABASE_BYTES_HEADER]: String(database.totalBytes),
        ...requestHeaders(local),
      },
      body: steadyBody(body, clock),
    });
    this.#posts.add(dialed);
    counters.snapshotSendsInFlight++;
    try {
      const failure = await postFailure(await dialed.response, this.#link);
      if (failure !== undefined) throw failure;
      status.activate();
      counters.sentBytes += totalBytes;
      counters.snapshotsSent++;
      counters.snapshotSendSeconds.observe((clock.now() - startMs) / 1000);
      logger.info("sent database snapshot", fields);
      return true;
    } catch (error) {
      counters.snapshotSendFailures++;
      counters.sentFailures++;
      if (this.#stopped) return false;
      const reason = reasonOf(error);
      logger.warn("failed to send database snapshot", { ...fields, error: reason });
      if (error instanceof MemberRemovedError) onRemoved();
      picker.unreachable(base);
      status.requestFailed("sendMsgSnap", "post", reason);
      onUnreachable();
      return false;
    } finally {
      watch.stop();
      counters.snapshotSendsInFlight--;
      this.#posts.delete(dialed);
      // After an early error response, the rest of the body is still being sent, so abort the request.
      dialed.abort("done");
    }
  }

  stop(): void {
    this.#stopped = true;
    for (const post of this.#posts) post.abort("stopped");
  }
}

async function* snapshotBody(
  head: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  onProgress: (isLast: boolean) => void,
): AsyncGenerator<Uint8Array, void, void> {
  yield head;
  for await (const chunk of chunks) {
    onProgress(false);
    yield chunk;
  }
  onProgress(true);
}

const BYTE_INTERVAL_MS = 1000;
/** The bytes held back from each chunk. At one byte per second, they cover a pause of a minute. */
const RESERVE_BYTES = 64;

/**
 * Keeps a request body from pausing while its source is slow, so that the receiver can tell a slow disk from lost
 * bytes. The last bytes of each chunk are held back, and are sent one per second until the next chunk is ready. The
 * byte sequence is unchanged. Like the chunks of `chunks`, a yielded chunk is valid only until the next is requested.
 */
async function* steadyBody(chunks: AsyncIterable<Uint8Array>, clock: Clock): AsyncGenerator<Uint8Array, void, void> {
  const source = chunks[Symbol.asyncIterator]();
  let reserve: Uint8Array = EMPTY_BYTES;
  try {
    for (;;) {
      const pending = source.next();
      for (; reserve.length > 0 && !(await settlesSoon(pending, clock)); reserve = reserve.subarray(1))
        yield reserve.subarray(0, 1);
      const next = await pending;
      if (reserve.length > 0) yield reserve;
      if (next.done === true) return;
      const end = Math.max(1, next.value.length - RESERVE_BYTES);
      reserve = new Uint8Array(next.value.subarray(end));
      yield next.value.subarray(0, end);
    }
  } finally {
    await source.return?.();
  }
}

function settlesSoon(pending: Promise<unknown>, clock: Clock): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = clock.setTimer(BYTE_INTERVAL_MS, () => resolve(false));
    const settled = (): void => {
      timer.cancel();
      resolve(true);
    };
    pending.then(settled, settled);
  });
}
