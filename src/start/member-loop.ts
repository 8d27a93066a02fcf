/**
 * The server's start loop (ADR 0061): survey the data directory (read it without changing it), decide, act, and repeat
 * until the member runs. If damage stops the member, the loop continues in the same process. The real server and the
 * simulator differ only in their {@link Host}.
 */

import { unreachable } from "../base/assert.ts";
import { closeAfterFailure } from "../base/io/closing.ts";
import { ignoreFileError } from "../base/io/discard.ts";
import { makeDurableDirectory } from "../etcd/disk/data-dir.ts";
import type { MemberConfig } from "../etcd/member/config/member-config.ts";
import { MemberRemovedError } from "../etcd/member/peer/peer-error.ts";
import { SnapshotRestart } from "../etcd/member/snapshot/snapshot-restart.ts";
import { LostEntriesError } from "../etcd/raft/lost-entries-error.ts";
import { readMarker, writeMarker } from "../recovery/markers/marker-file.ts";
import { SET_ASIDE_FOLDER } from "../recovery/rules/markers.ts";
import { type Repair, recentRepairs } from "../recovery/rules/repair-plan.ts";
import type { Repaired } from "./change.ts";
import type { StartMemory, StartPorts } from "./inquiry.ts";
import { identityOf } from "./join/rejoin.ts";
import type { LaunchPlan } from "./launch-plan.ts";
import { fatalDamage } from "./next-step.ts";
import { stagedPath } from "./repair/database-files.ts";
import type { RepairEnvironment } from "./repair/repair-environment.ts";
import type { RepairHistory } from "./repair/repair-job.ts";
import { RepairJob, RepairStop, repairsMetric } from "./repair/repair-job.ts";
import type { RunningMember } from "./running-member.ts";
import { startStep } from "./start-step.ts";

/** If an error that no survey can confirm stops the member again within this time, the error counts as damage. */
const RELAPSE_MS = 60_000;

/** A member together with its listeners. */
export interface EtcdServer {
  /** The current run of the member. A repair replaces this object. */
  readonly running: RunningMember;
  /** Resolves when the member stops by itself, with the error that stopped it or a MemberRemovedError. */
  readonly ended: Promise<Error>;
  /** Ports of the client listeners, in the order of their URLs. */
  readonly clientPorts: readonly number[];
  close(): Promise<void>;
}

/** One run of the member, from opening its files until it stops. */
export interface MemberRun extends EtcdServer {
  /** Starts the member, and serves clients once `ready` resolves. Rejects if the member stops before that. */
  open(ready: Promise<void>): Promise<void>;
}

export interface Host {
  readonly ports: StartPorts;
  /**
   * False if the member must not restart within this process, because it would come back on different ports (port 0).
   */
  readonly mayRestart: boolean;
  /** Aborted by `MemberLoop.close()`. */
  readonly closing: AbortController;
  /** Creates a run of the member by calling `runMember()`. */
  launch(plan: LaunchPlan): Promise<MemberRun>;
  /** Called when the loop exits, and will not run the member again. */
  readonly onOver?: () => void;
}

/**
 * The state of the loop.
 * - `surveying`: no member is running. The next step is a round of `startStep()`.
 * - `launched`: a member has opened its files. The next step is to run it until it stops.
 */
type LoopState = { readonly kind: "surveying"; readonly memory: StartMemory } | Launched;
type Launched = { readonly kind: "launched"; readonly run: MemberRun } & Pick<LaunchPlan, "attach" | "repairs">;

/**
 * A read error may be transient. So when one stops the member for the first time, the loop trusts the next survey, and
 * restarts the member if that survey finds no damage. This state tracks that retry.
 * - `none`: there was no retry since the process started or since the last repair.
 * - `restarting`: the member is being retried, and does not serve clients yet. Another error counts as damage.
 * - `serving`: the retried member has served since `sinceMs`. Another error within RELAPSE_MS counts as damage.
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
  readonly #firstStart: PromiseWithResolvers<void>;
  /** The run of the member that is serving clients, or that served them last. */
  #lastRun: MemberRun | undefined;
  /** Resolves when the member serves clients, or when the loop exits. */
  #starting: PromiseWithResolvers<void>;
  /** Completed repairs, to be logged once the member is ready. */
  #repaired: Repaired[] = [];
  #retry: RetryState = { kind: "none" };

  private constructor(environment: RepairEnvironment, host: Host) {
    this.#environment = environment;
    this.#host = host;
    this.#firstStart = this.#starting = Promise.withResolvers<void>();
    this.ended = this.#run().catch((error: unknown) => {
      host.ports.release();
      host.onOver?.();
      this.#starting.resolve();
      // `ended` must not resolve if the server was stopped by `close()`.
      return host.closing.signal.aborted ? new Promise<never>(() => undefined) : (error as Error);
    });
  }

  /** Resolves once the member is serving clients. */
  static async start(environment: RepairEnvironment, host: Host): Promise<MemberLoop> {
    const loop = new MemberLoop(environment, host);
    await loop.#firstStart.promise;
    if (loop.#lastRun === undefined) throw await loop.ended;
    return loop;
  }

  get running(): RunningMember {
    return this.#lastRun!.running;
  }

  get clientPorts(): readonly number[] {
    return this.#lastRun!.clientPorts;
  }

  async close(): Promise<void> {
    this.#host.closing.abort(new Error("the server is closed"));
    await this.#starting.promise;
    await this.#lastRun!.close();
  }

  /** Runs the loop. Rejects with the error that finally stops the member. */
  async #run(): Promise<never> {
    let state: LoopState = { kind: "surveying", memory: {} };
    for (;;) {
      if (state.kind === "surveying") {
        this.#host.closing.signal.throwIfAborted();
        state = await this.#launch(state.memory);
      } else state = { kind: "surveying", memory: await this.#runLaunched(state) };
    }
  }

  /**
   * Runs one round of the start. A survey keeps the WAL's entries in memory, so no reference to it may outlive this
   * call.
   */
  async #launch(memory: StartMemory): Promise<LoopState> {
    await this.#host.ports.hold?.();
    const step = await startStep(this.#environment, this.#host.ports, memory);
    if (step.kind === "changed") {
      if (step.repaired !== undefined) await this.#record(step.repaired);
      return { kind: "surveying", memory: step.memory };
    }
    const { attach, repairs } = step.plan;
    try {
      return { kind: "launched", run: await this.#host.launch(step.plan), attach, repairs };
    } catch (error) {
      // `start-table.ts` chose to launch despite the known damage, and would do so again. Do not loop.
      if (memory.damage !== undefined) throw error;
      return { kind: "surveying", memory: this.#afterFailure(error as Error, step.plan.config) };
    }
  }

  /**
   * Runs the member until it stops. Returns what the next round must know if the member can be repaired or restarted
   * in this process, and otherwise throws the error that stopped it.
   */
  async #runLaunched({ run, attach, repairs }: Launched): Promise<StartMemory> {
    const environment = this.#environment;
    const { fileSystem, dirs } = environment;
    const { mayRestart, closing } = this.#host;
    const { member, walMark } = run.running;
    const { config } = member;
    const repairsItself = config.autoMaintenance && mayRestart;
    let recorded = repairs;
    const history: RepairHistory = {
      list: () => recorded,
      record: async (damage, method, asidePath) => {
        recorded = await this.#record({ method, damage: damage.message, asidePath });
        this.#report();
      },
    };
    const job = new RepairJob(environment, member, history);
    member.features.add(repairsItself ? job : undefined, repairsMetric(member.clock, history));
    // A starting member may wait for a quorum indefinitely, so `close()` must be able to stop it.
    const abort = (): void => member.end(closing.signal.reason as Error);
    closing.signal.addEventListener("abort", abort);
    let failure: Error | undefined;
    try {
      closing.signal.throwIfAborted();
      if (config.autoMaintenance) void fileSystem.remove(stagedPath(dirs)).catch(ignoreFileError);
      const { ready } = await attach(run.running);
      await run.open(ready.then(() => this.#report()));
    } catch (error) {
      failure = error as Error;
    }
    closing.signal.removeEventListener("abort", abort);
    // Without a failure so far, the member serves clients. Wait until it stops.
    const hasServed = failure === undefined;
    if (failure === undefined) {
      this.#lastRun = run;
      if (this.#retry.kind === "restarting") this.#retry = { kind: "serving", sinceMs: environment.clock.now() };
      this.#starting.resolve();
      failure = await run.ended;
    }
    if (failure instanceof LostEntriesError) await walMark.markLost();
    // If the loop exits after the member has served clients, closing the member is left to the caller of `close()`.
    const isFinal = !repairsItself || config.forceNewCluster || fatalDamage(failure, config) === undefined;
    if (hasServed && ((isFinal && !(failure instanceof SnapshotRestart)) || closing.signal.aborted)) throw failure;
    if (hasServed) this.#starting = Promise.withResolvers<void>();
    const ran = identityOf(member);
    environment.activity?.restart();
    await closeAfterFailure(run);
    this.#host.ports.release();
    await job.idle;
    if (!(failure instanceof SnapshotRestart)) return this.#afterFailure(failure, config, ran);
    member.state.release();
    return {};
  }

  /** Returns what the next round must know about `failure`. Throws `failure` if another round could not help. */
  #afterFailure(failure: Error, config: MemberConfig, ran?: StartMemory["ran"]): StartMemory {
    const { clock } = this.#environment;
    // With --force-new-cluster, the next round would only repeat the same forced start.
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

  /** Records a repair immediately, so that a repair that does not help cannot repeat forever. */
  async #record(repaired: Repaired): Promise<readonly Repair[]> {
    const environment = this.#environment;
    const { clock, fileSystem, dirs } = environment;
    this.#repaired.push(repaired);
    this.#retry = { kind: "none" };
    // A power loss during the first start does not indicate a bad disk, so it does not count towards the repair limit.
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
