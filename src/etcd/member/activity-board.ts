/**
 * Records the member's activity, for status reports: what it is doing besides serving (starting, joining, repairing),
 * which step it is at, and the obstacle that blocks that step. The record survives restarts of the member within the
 * process. No decision depends on it.
 */

import type { Clock } from "../../base/io/clock.ts";
import type { Activity, ActivityKind, ActivityReport, DataState } from "../../base/member-activity.ts";

/** An election takes about this long, so a shorter time without a leader is not reported as an obstacle. */
const ELECTION_MS = 2000;

interface Timed {
  readonly text: string;
  readonly sinceMs: number;
}

export class ActivityBoard {
  readonly #clock: Pick<Clock, "now">;
  #kind: ActivityKind | undefined = "starting";
  #step: Timed;
  #obstacle: Timed | undefined;
  #leaderless: Timed | undefined;
  #servingSinceMs: number | undefined;
  #nextStep: string | undefined;
  #data: DataState | undefined;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
    this.#step = { text: "it is reading its data directory", sinceMs: clock.now() };
    this.#obstacle = this.#leaderless = this.#servingSinceMs = this.#nextStep = this.#data = undefined;
  }

  get kind(): ActivityKind | undefined {
    return this.#kind;
  }

  get isServing(): boolean {
    return this.#servingSinceMs !== undefined;
  }

  /**
   * Records the start of a step. Repeating the current step changes nothing, so a retry keeps the recorded obstacle.
   */
  begin(kind: ActivityKind, step: string): void {
    if (kind === this.#kind && step === this.#step.text) return;
    this.#kind = kind;
    this.#step = { text: step, sinceMs: this.#clock.now() };
    this.#obstacle = this.#nextStep = undefined;
    if (kind === "restoring") this.#data = undefined;
  }

  /** Records the state of the member's data. It is reported with every step until the member serves. */
  noteData(data: DataState | undefined): void {
    this.#data = data;
  }

  /**
   * Records what blocks the current step, and optionally what the operator should do. Pass undefined when the step is
   * no longer blocked.
   */
  block(obstacle: string | undefined, nextStep?: string): void {
    this.#nextStep = nextStep;
    this.#obstacle = this.#continued(this.#obstacle, obstacle);
  }

  /** Records why a member that runs, but does not serve yet, has no leader. Pass undefined once it has a leader. */
  setLeaderless(reason: string | undefined): void {
    this.#leaderless = this.#continued(this.#leaderless, reason);
  }

  /** Clears the activity: from now on the member does nothing but serve. */
  finish(): void {
    this.#kind = this.#obstacle = this.#leaderless = this.#data = undefined;
  }

  startServing(): void {
    this.finish();
    this.#servingSinceMs = this.#clock.now();
  }

  /** Records that the member has stopped and will start again in this process. */
  restart(): void {
    this.#servingSinceMs = this.#leaderless = this.#data = undefined;
    this.begin(this.#kind === "repairing" ? "repairing" : "starting", "it is checking its data directory");
  }

  report(): Pick<ActivityReport, "activity" | "servingSeconds"> {
    const sinceMs = this.#servingSinceMs;
    return { activity: this.#activity(), servingSeconds: sinceMs === undefined ? undefined : this.#seconds(sinceMs) };
  }

  #activity(): Activity | undefined {
    const kind = this.#kind;
    if (kind === undefined) return undefined;
    // An obstacle that comes with advice says more than the lack of a leader.
    const leaderless = this.#nextStep === undefined ? this.#leaderless : undefined;
    const lacksQuorum = leaderless !== undefined && this.#clock.now() - leaderless.sinceMs >= ELECTION_MS;
    const obstacle = lacksQuorum ? leaderless : this.#obstacle;
    const blocked = obstacle && {
      obstacle: obstacle.text,
      blockedSeconds: this.#seconds(obstacle.sinceMs),
      ...(this.#nextStep !== undefined && { nextStep: this.#nextStep }),
    };
    const details = { ...blocked, ...(this.#data !== undefined && { data: this.#data }) };
    if (lacksQuorum && kind !== "joining" && kind !== "repairing")
      return { kind: "waiting", step: "it needs a quorum", stepSeconds: this.#seconds(leaderless.sinceMs), ...details };
    const step = { step: this.#step.text, stepSeconds: this.#seconds(this.#step.sinceMs) };
    return { kind: kind === "starting" && blocked ? "waiting" : kind, ...step, ...details };
  }

  #continued(before: Timed | undefined, text: string | undefined): Timed | undefined {
    return text === undefined ? undefined : { text, sinceMs: before?.sinceMs ?? this.#clock.now() };
  }

  #seconds(sinceMs: number): number {
    return Math.round(this.#clock.now() - sinceMs) / 1000;
  }
}
