/**
 * Holds the controller managers' Lease (controller-lease.ts) as another candidate would. Each change is conditional on
 * the version before it, so a Lease that still names this process has had no other holder in between. If the process
 * dies, the Lease expires.
 */
import { randomUUID } from "node:crypto";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { type Clock, sleep, type Timer } from "../../../base/io/clock.ts";
import { EtcdError } from "../../../client/errors.ts";
import { op } from "../../../client/kv/operation.ts";
import { type Condition, compare } from "../../../client/kv/transaction.ts";
import { type Document, valueAt } from "../../kubernetes/document.ts";
import type { ClusterSource } from "../source/cluster-source.ts";
import { undefinedOnError } from "../source/scan.ts";
import type { Entry } from "../source/source.ts";
import {
  type ControllerLease,
  HOLD_FACTOR,
  HOLDER_PREFIX,
  type Pause,
  pauseText,
  readLease,
  STOP_HINT,
} from "./controller-lease.ts";
import { editedValue } from "./edit-object.ts";
import { merged } from "./revival.ts";
import type { Fence } from "./writer.ts";

const RENEWALS_PER_DURATION = 8;
const POLL_MS = 250;

export class ControllerLock implements Fence {
  readonly #cluster: ClusterSource;
  readonly #clock: Clock;
  readonly #pause: Pause;
  readonly #identity = HOLDER_PREFIX + randomUUID();
  /** The Lease as it was before this process took it. */
  #former: ControllerLease | undefined = undefined;
  /** The newest version that is known to name this process. */
  #entry: Entry | undefined = undefined;
  #quietAtMs = Number.POSITIVE_INFINITY;
  #renewals: Timer | undefined = undefined;

  constructor(cluster: ClusterSource, pause: Pause, clock: Clock) {
    this.#cluster = cluster;
    this.#pause = pause;
    this.#clock = clock;
  }

  /** The time until the former leader has certainly exited. */
  get remainingMs(): number {
    return Math.max(0, this.#quietAtMs - this.#clock.now());
  }

  /** Takes the Lease from its holder, and renews it until {@link release}. May reject with ToolError. */
  async acquire(): Promise<void> {
    const clock = this.#clock;
    let lease = await this.#read();
    while (lease.holder.startsWith(HOLDER_PREFIX) && (await this.#changes(lease, 3 / RENEWALS_PER_DURATION)))
      lease = await this.#read();
    // The clocks may differ, so only a Lease that is seen to stand still proves that nobody renews it.
    const isOld = Math.abs(clock.wallNow() - (lease.renewedMs ?? clock.wallNow())) > lease.durationSeconds * 1000;
    if (isOld && lease.holder !== "" && !lease.holder.startsWith(HOLDER_PREFIX) && !(await this.#changes(lease, 1)))
      throw this.#refusal("nobody renews its Lease, so it is down or runs without leader election");
    for (let isTaken: boolean | undefined = false; !isTaken;) {
      const former = (lease = await this.#read());
      isTaken = await undefinedOnError(
        "PermissionDenied",
        this.#put(former.entry, (old) => this.#claimed(old, former)),
      );
      if (isTaken === undefined) throw this.#refusal("you may not write its Lease");
    }
    this.#former = lease;
    this.#quietAtMs = clock.now() + lease.waitMs;
    this.#renewals = clock.setRepeating(
      (lease.durationSeconds * 1000) / RENEWALS_PER_DURATION,
      () => void this.#renew(),
    );
  }

  condition(): Condition {
    return compare.modRevision(this.#entry!.key, "=", this.#entry!.modRevision);
  }

  async confirm(): Promise<void> {
    if (!(await this.#isHeld()))
      throw new ToolError("the pause of the controllers has ended, because another process took their Lease");
  }

  /**
   * Lets the controller managers run again. Before the former leader has certainly exited, it gets the Lease back: an
   * empty one would tell the next command that there is no leader to wait for.
   */
  async release(): Promise<void> {
    this.#renewals?.cancel();
    const former = this.#former;
    if (former === undefined) return;
    const spec = { holderIdentity: "", leaseDurationSeconds: former.durationSeconds };
    while (await this.#isHeld()) {
      const isQuiet = this.remainingMs === 0;
      if (
        await this.#put(isQuiet ? this.#entry! : { ...this.#entry!, value: former.entry.value }, (old) =>
          isQuiet ? merged(old, { spec }) : old,
        )
      )
        return;
    }
  }

  #claimed(old: Document, { durationSeconds }: ControllerLease): Document {
    const spec = {
      holderIdentity: this.#identity,
      leaseDurationSeconds: durationSeconds * HOLD_FACTOR,
      acquireTime: this.#time(),
      renewTime: this.#time(),
      leaseTransitions: Number(valueAt(old, "spec", "leaseTransitions") ?? 0) + 1,
    };
    return merged(old, { spec });
  }

  /** A failure changes nothing: the next renewal tries again, and a lost Lease fails the next write. */
  async #renew(): Promise<void> {
    try {
      if (await this.#isHeld())
        await this.#put(this.#entry!, (old) => merged(old, { spec: { renewTime: this.#time() } }));
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    }
  }

  async #isHeld(): Promise<boolean> {
    const lease = await readLease(this.#cluster, this.#pause.root, {});
    if (typeof lease !== "object" || lease.holder !== this.#identity) return false;
    this.#entry = lease.entry;
    return true;
  }

  /** Resolves to false if the Lease is no longer this version. */
  async #put(entry: Entry, edit: (old: Document) => Document): Promise<boolean> {
    const value = editedValue(entry, edit);
    const { succeeded, header } = await this.#cluster.client
      .txn()
      .if(compare.modRevision(entry.key, "=", entry.modRevision))
      .then(op.put(entry.key, value))
      .commit();
    if (succeeded) this.#entry = { ...entry, value, modRevision: header.revision };
    return succeeded;
  }

  /** Resolves to true if the Lease is written within this share of its duration. */
  async #changes({ entry, durationSeconds }: ControllerLease, share: number): Promise<boolean> {
    for (const endMs = this.#clock.now() + durationSeconds * 1000 * share; this.#clock.now() < endMs;) {
      await sleep(this.#clock, POLL_MS);
      if ((await this.#read()).entry.modRevision !== entry.modRevision) return true;
    }
    return false;
  }

  async #read(): Promise<ControllerLease> {
    const lease = await readLease(this.#cluster, this.#pause.root, {});
    if (typeof lease !== "object") throw this.#refusal(lease ?? "its Lease is gone");
    return lease;
  }

  #refusal(obstacle: string): ToolError {
    return new ToolError(pauseText({ ...this.#pause, obstacle })).withHint(STOP_HINT);
  }

  /** A Lease's times have microseconds. */
  #time(): string {
    return new Date(this.#clock.wallNow()).toISOString().replace("Z", "000Z");
  }
}
