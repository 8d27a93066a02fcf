/** Defragments a member's database, one run at a time, for the Maintenance service and for background jobs. */
import type { QueuedCaller } from "../../../base/cancellation.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { type Clock, sleep } from "../../../base/io/clock.ts";
import { isOutOfSpace } from "../../../base/io/file-system.ts";
import { Semaphore } from "../../../base/io/semaphore.ts";
import { DefragmentationCancelledError, type RestRatio } from "../../disk/bolt/defrag/defragment.ts";
import { BackendClosedError, BackendOutOfSpaceError } from "../../disk/bolt/errors.ts";

interface DefragmentedMember {
  readonly clock: Clock;
  readonly config: { readonly heartbeatIntervalMs: number };
  /** The member's current state. It is replaced when a snapshot from the leader is installed. */
  readonly state: { readonly backend: { defragment(restRatio?: RestRatio): Promise<void> } };
  readonly snapshotFiles: { freeDiskSpace(): Promise<boolean> };
  readonly isStopping: boolean;
}

export class Defragmentation {
  readonly #member: DefragmentedMember;
  readonly #queue = new Semaphore({ activeMax: 1 });
  /** The number of runs that are in progress or queued. */
  #runs = 0;

  constructor(member: DefragmentedMember) {
    this.#member = member;
  }

  get isRunning(): boolean {
    return this.#runs > 0;
  }

  /**
   * Defragments the database after earlier runs have finished, unless `caller` cancels first. `around` wraps the run
   * itself, excluding the wait. `restRatio` makes the run pause after each batch, in favour of clients, for that
   * multiple of the batch's duration. There are no pauses while another run is queued.
   */
  async run(
    options: {
      caller?: QueuedCaller | undefined;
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
   * Defragments the current database. If a snapshot from the leader replaces it meanwhile, starts over on the new
   * database.
   */
  async #defragmentNewest(restRatio: RestRatio): Promise<void> {
    const member = this.#member;
    for (;;) {
      const { state } = member;
      try {
        return await this.#defragmentFreeingSpace(restRatio);
      } catch (error) {
        if (!(error instanceof BackendClosedError || error instanceof DefragmentationCancelledError)) throw error;
      }
      while (member.state === state && !member.isStopping) await sleep(member.clock, member.config.heartbeatIntervalMs);
      if (member.isStopping) throw etcdError("Stopped");
    }
  }

  async #defragmentFreeingSpace(restRatio: RestRatio): Promise<void> {
    const { state, snapshotFiles } = this.#member;
    try {
      await state.backend.defragment(restRatio);
    } catch (error) {
      const isFull = error instanceof BackendOutOfSpaceError || isOutOfSpace(error);
      if (!isFull || !(await snapshotFiles.freeDiskSpace())) throw error;
      await state.backend.defragment();
    }
  }
}
