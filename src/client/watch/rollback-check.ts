/**
 * Notices that a cluster's revision went back, as after a restore or a start from old files. A watch that resumes there
 * would miss every change until the cluster reaches the watch's position again.
 *
 * A member that recreates a watch at a lower revision may only be lagging. So a linearizable read decides, and one read
 * serves all watches of a stream. The client, etcdctl and the gRPC proxy all use this.
 * DIVERGES: etcd's clients wait silently.
 */
import { concatBytes } from "../../base/bytes.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { RangeRequest, RangeResponse } from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import type { Rollback, WatchPosition } from "./watch-position.ts";

const RETRY_MS = 500;
/** The timeout of one read. A member without a quorum does not respond, and the next read may reach another. */
export const ROLLBACK_READ_MS = 3000;

export interface RollbackHost<Watch> {
  readonly clock: Clock;
  /** Sends the request to any member. It must time out after {@link ROLLBACK_READ_MS}. */
  range(request: Init<RangeRequest>): Promise<RangeResponse>;
  onRollback(watch: Watch, rollback: Rollback): void;
}

export function rollbackText({ seenRevision, createdRevision }: Rollback): string {
  return `the cluster's revision went back from ${seenRevision} to ${createdRevision}, as after a restore`;
}

export class RollbackCheck<Watch extends { readonly position: WatchPosition }> {
  readonly #host: RollbackHost<Watch>;
  readonly #suspects: Map<Watch, Rollback> = new Map();
  #isReading = false;
  #retry: Timer | undefined = undefined;

  constructor(host: RollbackHost<Watch>) {
    this.#host = host;
  }

  /** Call it for each successful create response, with the revision in its header. It updates the watch's position. */
  onCreated(watch: Watch, createdRevision: number): void {
    const suspicion = watch.position.onCreated(createdRevision);
    if (suspicion === undefined) return;
    this.#suspects.set(watch, suspicion);
    if (this.#retry === undefined) void this.#read();
  }

  /** Call it when a watch is removed. */
  forget(watch: Watch): void {
    if (!this.#suspects.delete(watch) || this.#suspects.size > 0) return;
    this.#retry?.cancel();
    this.#retry = undefined;
  }

  async #read(): Promise<void> {
    const suspects = this.#suspects;
    if (this.#isReading || suspects.size === 0) return;
    // A read says nothing about revisions that were seen after it was sent, so later suspects wait for the next one.
    const checked = [...suspects];
    const [first, suspicion] = checked[0]!;
    // Read the watch's own key, because the user may have no permission for others.
    const { key } = first.position;
    this.#isReading = true;
    // A range of one key, because a leasing proxy serves reads of single keys from its cache.
    const request = { key, rangeEnd: concatBytes([key, Uint8Array.of(0)]), countOnly: true };
    const revision = await this.#host.range(request).then(
      ({ header }) => header?.revision,
      () => undefined,
    );
    this.#isReading = false;
    if (revision === undefined) {
      // Try another key next, in case this one's permission was revoked.
      if (suspects.get(first) === suspicion && suspects.delete(first)) suspects.set(first, suspicion);
      if (suspects.size > 0) this.#retry = this.#host.clock.setTimer(RETRY_MS, () => this.#readAgain());
      return;
    }
    for (const [watch, rollback] of checked) {
      if (suspects.get(watch) !== rollback) continue;
      suspects.delete(watch);
      if (revision < rollback.seenRevision) this.#host.onRollback(watch, rollback);
    }
    void this.#read();
  }

  #readAgain(): void {
    this.#retry = undefined;
    void this.#read();
  }
}
