/**
 * Serves a member's linearizable reads. `read-index.ts` batches the reads into ReadIndex rounds; this class sends each
 * round's request to Raft and passes Raft's response back.
 */
import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { NONE } from "../../raft/types.ts";
import type { RequestCall } from "./pending-requests.ts";
import type { RaftDriver } from "./raft-driver.ts";
import {
  RETRY_MS,
  type ReadIndexCounters,
  ReadIndexRounds,
  type ReadWaiter,
  readContext,
  readContextId,
} from "./read-index.ts";
import type { RequestIdGenerator } from "./request-id.ts";

export class LinearizableReads {
  readonly #driver: RaftDriver;
  readonly #logger: Logger;
  readonly #timeoutMs: number;
  readonly #ids: RequestIdGenerator;
  readonly #rounds: ReadIndexRounds;
  readonly #appliedIndex: () => number;
  #stopped: EtcdError | undefined;

  constructor(options: {
    driver: RaftDriver;
    logger: Logger;
    appliedIndex: () => number;
    timeoutMs: number;
    ids: RequestIdGenerator;
  }) {
    this.#driver = options.driver;
    this.#logger = options.logger;
    this.#timeoutMs = options.timeoutMs;
    this.#appliedIndex = options.appliedIndex;
    this.#ids = options.ids;
    this.#rounds = new ReadIndexRounds({ timeoutMs: options.timeoutMs, nextId: () => options.ids.next() });
  }

  get counters(): ReadIndexCounters {
    return this.#rounds.counters;
  }

  /**
   * Calls `waiter` once, when this member has applied everything that was committed before now. That is immediately if
   * this member is the only voter and is up to date. `waiter` is also called soon after `call` is cancelled.
   */
  add(waiter: ReadWaiter, call?: RequestCall): void {
    if (this.#stopped !== undefined) {
      waiter(this.#stopped);
      return;
    }
    // A sole voter has every acknowledged write, so its applied state is current without a ReadIndex round.
    const ownIndex = this.#driver.node.ownReadIndex();
    if (ownIndex >= 0 && this.#appliedIndex() >= ownIndex) {
      waiter(undefined);
      return;
    }
    this.#rounds.add(waiter, call);
    this.#driver.schedule();
  }

  /** Sends a ReadIndex request if one is due, shared by all waiting reads. The driver calls this each time it runs. */
  sendRequest(nowMs: number): void {
    const suffix = this.#rounds.takeRequest(nowMs);
    if (suffix >= 0) this.#driver.readIndex(readContext(this.#ids.id(suffix)));
  }

  /** Handles Raft's ReadIndex response: the reads may be served once `index` is applied. */
  confirmed(context: Uint8Array, index: number): void {
    if (!this.#rounds.confirm(readContextId(context), index))
      this.#logger.warn(
        "ignored out-of-date read index response; local node read indexes queueing up and waiting to be in sync with leader",
      );
    this.applied(this.#appliedIndex());
  }

  applied(index: number): void {
    if (this.#rounds.applied(index) && !this.#rounds.idle) this.#driver.schedule();
  }

  leaderChanged(): void {
    this.#rounds.leaderChanged();
    this.#driver.schedule();
  }

  firstCommitInTerm(): void {
    this.#rounds.firstCommitInTerm();
    this.#driver.schedule();
  }

  tick(nowMs: number): void {
    this.#rounds.dropCancelled();
    const outcome = this.#rounds.tick(nowMs, this.#driver.node.leader !== NONE);
    if (outcome === undefined) return;
    if (outcome === "retrying")
      this.#logger.warn("waiting for ReadIndex response took too long, retrying", {
        "retry-timeout": goDurationTextMs(RETRY_MS),
      });
    else
      this.#logger.warn("timed out waiting for read index response (local node might have slow network)", {
        timeout: goDurationTextMs(this.#timeoutMs),
      });
    this.#driver.schedule();
  }

  stop(): void {
    this.#stopped = etcdError("Stopped");
    this.#rounds.failAll(this.#stopped);
  }
}
