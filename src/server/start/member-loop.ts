/**
 * The one loop of a server (ADR 0061): survey, decide, act, and survey again, until the member runs. When damage ends
 * the member, the loop goes on in the same process. The server and the simulator differ only in their {@link Host}.
 */

import { unreachable } from "../../base/assert.ts";
import { type Settlement, settlement } from "../../base/settlement.ts";
import { LostEntriesError } from "../../core/raft/lost-entries-error.ts";
import { type Repair, recentRepairs } from "../../core/repair/repair-plan.ts";
import { SET_ASIDE_FOLDER } from "../../core/start/markers.ts";
import { closeAfterFailure } from "../../io/closing.ts";
import { passFileError } from "../../io/discard.ts";
import { MemberRemovedError } from "../../net/peer/peer-error.ts";
import { makeDurableDirectory } from "../../storage/data-dir.ts";
import { readMarker, writeMarker } from "../../storage/marker-file.ts";
import { identityOf } from "../cluster/join/rejoin.ts";
import { stagedPath } from "../cluster/repair/database-files.ts";
import type { RepairEnvironment } from "../cluster/repair/repair-environment.ts";
import { RepairJob, RepairStop } from "../cluster/repair/repair-job.ts";
import type { MemberConfig } from "../config/member-config.ts";
import { SnapshotRestart } from "../member/snapshot/snapshot-restart.ts";
import type { Repaired } from "./change.ts";
import type { Memory, StartPorts } from "./inquiry.ts";
import type { LaunchPlan } from "./launch-plan.ts";
import { fatalDamage } from "./next-step.ts";
import type { RunningMember } from "./running-member.ts";
import { startStep } from "./start-step.ts";

/** Damage that a survey cannot find counts if it ends a second member within this time. */
const RELAPSE_MS = 60_000;

/** A member behind its listeners. */
export interface EtcdServer {
  /** Another object after a repair. */
  readonly running: RunningMember;
  /** Resolves when the member has ended by itself: to what failed, or to a MemberRemovedError. */
  readonly ended: Promise<Error>;
  /** Ports of the client listeners, in the order of their URLs. */
  readonly clientPorts: readonly number[];
  close(): Promise<void>;
}

/** One run of the member. */
export interface Life extends EtcdServer {
  /** Starts the member, and serves clients once it is `ready`. Rejects if it ends before. */
  open(ready: Promise<void>): Promise<void>;
}

export interface Host {
  readonly ports: StartPorts;
  /** False if a member that has served would come back on other ports. */
  readonly mayRestart: boolean;
  /** Aborted by `close()`. */
  readonly closing: AbortController;
  /** Calls `runMember()`. */
  launch(plan: LaunchPlan): Promise<Life>;
  /** No member will run any more. */
  readonly onOver?: () => void;
}

/**
 * - `surveying`: no member runs, and the next step is a round of `startStep()`.
 * - `launched`: a member has opened its files, and the next step is to run it until it stops.
 */
type LoopState = { readonly kind: "surveying"; readonly memory: Memory } | Launched;
type Launched = { readonly kind: "launched"; readonly life: Life } & Pick<LaunchPlan, "attach" | "repairs">;

/**
 * A read error may be transient. So the first time that unconfirmed damage stops the member, the loop trusts the next
 * survey, and restarts the member if that survey finds nothing. This state tracks that retry.
 *
 *     state       meaning                              unconfirmed damage stops the member
 *     none        no retry since the last repair       is not counted as damage
 *     restarting  the retry does not serve yet         is counted as damage
 *     serving     the retry has served from `sinceMs`  is counted as damage within RELAPSE_MS
 *
 * Unconfirmed damage leads to `restarting`, serving clients from there to `serving`, and a repair back to `none`.
 */
type RetryState = { readonly kind: "none" | "restarting" } | { readonly kind: "serving"; readonly sinceMs: number };

function isRelapse(retry: RetryState, nowMs: number): boolean {
  switch (retry.kind) {
    case "none":
      return false;
    case "restarting":
      return true;
    case "serving":
      return nowMs - retry.sinceMs < RELAPSE_MS;
    default:
      return unreachable(retry);
  }
}

export class MemberLoop implements EtcdServer {
  readonly ended: Promise<Error>;
  readonly #environment: RepairEnvironment;
  readonly #host: Host;
  readonly #firstLife: Settlement<void>;
  /** The one that serves, or has served last. */
  #life: Life | undefined;
  /** Resolves when a member serves, or the loop has ended. */
  #starting: Settlement<void>;
  /** To be reported once the member works. */
  #repaired: Repaired[];
  #retry: RetryState;

  private constructor(environment: RepairEnvironment, host: Host) {
    this.#environment = environment;
    this.#host = host;
    this.#firstLife = this.#starting = settlement();
    this.#life = undefined;
    this.#repaired = [];
    this.#retry = { kind: "none" };
    this.ended = this.#run().catch((error: unknown) => {
      host.ports.release();
      host.onOver?.();
      this.#starting.resolve();
      // A server that was closed has not ended by itself.
      return host.closing.signal.aborted ? new Promise<never>(() => undefined) : (error as Error);
    });
  }

  /** Resolves when clients are served. */
  static async start(environment: RepairEnvironment, host: Host): Promise<MemberLoop> {
    const loop = new MemberLoop(environment, host);
    await loop.#firstLife.promise;
    if (loop.#life === undefined) throw await loop.ended;
    return loop;
  }

  get running(): RunningMember {
    return this.#life!.running;
  }

  get clientPorts(): readonly number[] {
    return this.#life!.clientPorts;
  }

  async close(): Promise<void> {
    this.#host.closing.abort(new Error("the server is closed"));
    await this.#starting.promise;
    await this.#life!.close();
  }

  /** Rejects with the reason why no member runs any more. */
  async #run(): Promise<never> {
    let state: LoopState = { kind: "surveying", memory: {} };
    for (;;) {
      if (state.kind === "surveying") {
        this.#host.closing.signal.throwIfAborted();
        state = await this.#launch(state.memory);
      } else state = { kind: "surveying", memory: await this.#live(state) };
    }
  }

  /** A survey holds the WAL's entries, so nothing of it may outlast this call. */
  async #launch(memory: Memory): Promise<LoopState> {
    await this.#host.ports.hold?.();
    const step = await startStep(this.#environment, this.#host.ports, memory);
    if (step.kind === "changed") {
      if (step.repaired !== undefined) await this.#record(step.repaired);
      return { kind: "surveying", memory: step.memory };
    }
    const { attach, repairs } = step.plan;
    try {
      return { kind: "launched", life: await this.#host.launch(step.plan), attach, repairs };
    } catch (error) {
      // The table has launched it in spite of that damage, and would do so again.
      if (memory.damage !== undefined) throw error;
      return { kind: "surveying", memory: this.#afterFailure(error as Error, step.plan.config) };
    }
  }

  async #live({ life, attach, repairs }: Launched): Promise<Memory> {
    const environment = this.#environment;
    const { fileSystem, dirs } = environment;
    const { mayRestart, closing } = this.#host;
    const { member, walMark } = life.running;
    const { config } = member;
    const repairsItself = config.autoMaintenance && mayRestart;
    const job = new RepairJob(environment, member, async (damage, method, asidePath) => {
      member.damage.repairs = await this.#record({ method, damage: damage.message, asidePath });
      this.#report();
    });
    member.damage.repairs = repairs;
    member.mayRestart = mayRestart && !config.forceNewCluster;
    member.upkeep.add(repairsItself ? job : undefined);
    // A start may wait for a quorum without a time limit.
    const abort = (): void => member.end(closing.signal.reason as Error);
    closing.signal.addEventListener("abort", abort);
    let failure: Error | undefined;
    try {
      closing.signal.throwIfAborted();
      if (config.autoMaintenance) void fileSystem.remove(stagedPath(dirs)).catch(passFileError);
      const { ready } = await attach(life.running);
      await life.open(ready.then(() => this.#report()));
    } catch (error) {
      failure = error as Error;
    }
    closing.signal.removeEventListener("abort", abort);
    const hasServed = failure === undefined;
    if (failure === undefined) {
      this.#life = life;
      if (this.#retry.kind === "restarting") this.#retry = { kind: "serving", sinceMs: environment.clock.now() };
      this.#starting.resolve();
      failure = await life.ended;
    }
    if (failure instanceof LostEntriesError) await walMark.markLost();
    // Its owner closes a member that has served.
    const isOver = !repairsItself || config.forceNewCluster || fatalDamage(failure, config) === undefined;
    if (hasServed && ((isOver && !(failure instanceof SnapshotRestart)) || closing.signal.aborted)) throw failure;
    if (hasServed) this.#starting = settlement();
    const ran = identityOf(member);
    environment.activity?.restart();
    await closeAfterFailure(life);
    this.#host.ports.release();
    await job.idle;
    if (!(failure instanceof SnapshotRestart)) return this.#afterFailure(failure, config, ran);
    member.state.release();
    return {};
  }

  /** Throws `failure` unless the next survey may lead on from it. */
  #afterFailure(failure: Error, config: MemberConfig, ran?: Memory["ran"]): Memory {
    const { clock } = this.#environment;
    // The table would force the same start again.
    if (config.forceNewCluster) throw failure;
    if (failure instanceof MemberRemovedError) return { ran, failure, isRemoved: true };
    const found = fatalDamage(failure, config);
    if (found === undefined) throw failure;
    const isCertain = failure instanceof RepairStop || failure instanceof LostEntriesError;
    const hasRelapsed = isRelapse(this.#retry, clock.now());
    if (!isCertain) this.#retry = { kind: "restarting" };
    const damage = isCertain || hasRelapsed ? { part: found.part, text: found.message } : undefined;
    return { ran, failure, damage, prepared: failure instanceof RepairStop ? failure.replacement : undefined };
  }

  /** Counts a repair at once, so that one which does not help cannot repeat for ever. */
  async #record(repaired: Repaired): Promise<readonly Repair[]> {
    const environment = this.#environment;
    const { clock, fileSystem, dirs } = environment;
    this.#repaired.push(repaired);
    this.#retry = { kind: "none" };
    // A power loss in the first start says nothing about the disk.
    if (repaired.method === "first-start") return [];
    const timeMs = Math.round(clock.wallNow());
    const earlier = (await readMarker(environment, "repairs")).value?.repairs ?? [];
    const repairs = [...recentRepairs(earlier, timeMs), { timeMs, method: repaired.method }];
    await makeDurableDirectory(fileSystem, `${dirs.root}/${SET_ASIDE_FOLDER}`);
    await writeMarker(environment, "repairs", { repairs });
    return repairs;
  }

  #report(): void {
    for (const { method, damage, asidePath } of this.#repaired.splice(0))
      this.#environment.logger.warn("repaired this member", { method, damage, "set-aside": asidePath });
  }
}
