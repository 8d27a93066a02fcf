/** Defragments a member's database, one run at a time, for the Maintenance service and for background jobs. */
import type { Asker } from "../../../base/cancellation.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { type Clock, sleep } from "../../../io/clock.ts";
import { isOutOfSpace } from "../../../io/file-system.ts";
import { Semaphore } from "../../../io/semaphore.ts";
import { DefragmentationCancelledError, type RestRatio } from "../../../storage/bolt/defrag/defragment.ts";
import { BackendClosedError, BackendOutOfSpaceError } from "../../../storage/bolt/errors.ts";

interface DefragmentedMember {
  readonly clock: Clock;
  readonly config: { readonly heartbeatIntervalMs: number };
  /** Replaced when a snapshot of the leader is installed. */
  readonly state: { readonly backend: { defragment(restRatio?: RestRatio): Promise<void> } };
  readonly snapshotFiles: { makeRoom(): Promise<boolean> };
  readonly isStopping: boolean;
}

export class Defragmentation {
  readonly #member: DefragmentedMember;
  readonly #queue: Semaphore;
  /** The one under way, and those that wait. */
  #runs: number;

  constructor(member: DefragmentedMember) {
    this.#member = member;
    this.#queue = new Semaphore({ activeMax: 1 });
    this.#runs = 0;
  }

  /**
   * Waits for earlier runs, unless `caller` cancels. `around` wraps the run itself, without that wait. A run with
   * `restRatio` yields to clients, as long as no other run waits for it.
   */
  async run(
    options: {
      caller?: Asker | undefined;
      around?: (work: () => Promise<void>) => Promise<void>;
      restRatio?: RestRatio;
    } = {},
  ): Promise<void> {
    const { caller, around = (work) => work() } = options;
    const restRatio = (): number => (this.#runs > 1 ? 0 : (options.restRatio?.() ?? 0));
    this.#runs++;
    try {
      await this.#queue.run(() => around(() => this.#defragmentNewest(restRatio)), caller);
    } finally {
      this.#runs--;
    }
  }

  /**
   * A database that a snapshot of the leader replaces is not defragmented any more. The one that takes its place is,
   * then.
   */
  async #defragmentNewest(restRatio: RestRatio): Promise<void> {
    const member = this.#member;
    for (;;) {
      const { state } = member;
      try {
        return await this.#defragmentInRoom(restRatio);
      } catch (error) {
        if (!(error instanceof BackendClosedError || error instanceof DefragmentationCancelledError)) throw error;
      }
      while (member.state === state && !member.isStopping) await sleep(member.clock, member.config.heartbeatIntervalMs);
      if (member.isStopping) throw etcdError("Stopped");
    }
  }

  async #defragmentInRoom(restRatio: RestRatio): Promise<void> {
    const { state, snapshotFiles } = this.#member;
    try {
      await state.backend.defragment(restRatio);
    } catch (error) {
      const isFull = error instanceof BackendOutOfSpaceError || isOutOfSpace(error);
      if (!isFull || !(await snapshotFiles.makeRoom())) throw error;
      await state.backend.defragment();
    }
  }
}
