/**
 * Decides from one sample a second whether a member is catching up, how fast, and what the log says about it.
 *
 * Lag is measured in time, so that neither load nor distance makes a healthy follower look behind. A member is catching
 * up from when it is sent a database, or lacks an entry that was committed 5 s ago, until it has what was committed at
 * the previous sample. A member that is silent is not reported, but its episode goes on when it returns.
 */
import { type CatchUp, type CatchUpProblem, entriesBehind, estimateEntries } from "../../base/catch-up.ts";

export const SAMPLE_MS = 1000;
/** The following four are counts of samples. A pause of the observer's process is then not held against the member. */
const BEHIND_SAMPLES = 5;
const RATE_SAMPLES = 10;
const PATIENCE_SAMPLES = 30;
const LOG_SAMPLES = { progress: 10, warning: 60 } as const;
/** A second snapshot may follow from a change of leader. */
const SNAPSHOTS_MAX = 2;

export interface DatabaseTransfer {
  /** Tells one transfer from the next. */
  readonly startMs: number;
  readonly bytes: number;
  readonly totalBytes: number | undefined;
  /** All bytes have passed, and the receiver checks them. */
  readonly isComplete: boolean;
}

export interface CatchUpSample {
  readonly atMs: number;
  readonly commitIndex: number;
  /** Undefined while a leader does not know it. */
  readonly index: number | undefined;
  /** The member and its leader hear each other. */
  readonly isConnected: boolean;
  readonly transfer?: DatabaseTransfer | undefined;
  /** Only the member itself knows that it opens a database. */
  readonly isInstalling?: boolean;
}

export type CatchUpEvent =
  | { readonly kind: "progress"; readonly catchUp: CatchUp }
  | { readonly kind: "warning"; readonly catchUp: CatchUp; readonly problem: CatchUpProblem }
  | { readonly kind: "level" };

type Position = CatchUpSample & { readonly index: number };

interface Episode {
  snapshots: number;
  transferStartMs: number | undefined;
  /**
   * Samples for which a standstill counts as the installation. That takes no longer than the transfer and its check.
   */
  installSamples: number;
  /** Of the current transfer, or of the entries since the last one. */
  window: Position[];
  /** Samples since the last event of each kind. */
  readonly quiet: Record<keyof typeof LOG_SAMPLES, number>;
}

export class CatchUpTracker {
  /** The commit indexes of the latest samples, oldest first. */
  readonly #commits: number[];
  #episode: Episode | undefined;
  #current: CatchUp | undefined;

  constructor() {
    this.#commits = [];
    this.#episode = undefined;
    this.#current = undefined;
  }

  /** Undefined unless the member is catching up. */
  get current(): CatchUp | undefined {
    return this.#current;
  }

  /** Returns what is to be logged. */
  step(sample: CatchUpSample): CatchUpEvent | undefined {
    const { commitIndex, index, transfer, isInstalling = false } = sample;
    const previousCommit = this.#commits.at(-1) ?? commitIndex;
    const oldCommit = this.#commits.length < BEHIND_SAMPLES ? 0 : this.#commits.shift()!;
    this.#commits.push(commitIndex);
    this.#current = undefined;
    if (!sample.isConnected) {
      if (this.#episode !== undefined) this.#episode.window = [];
      return undefined;
    }
    const needsDatabase = transfer !== undefined || isInstalling;
    if (this.#episode === undefined && !needsDatabase && (index === undefined || index >= oldCommit)) return undefined;
    this.#episode ??= newEpisode();
    const episode = this.#episode;
    if (!needsDatabase && index !== undefined && index >= previousCommit) {
      this.#episode = undefined;
      return { kind: "level" };
    }
    // The transfer is copied, since its owner goes on counting.
    this.#current = advance(episode, { ...sample, index: index ?? 0, transfer: transfer && { ...transfer } });
    return eventOf(episode, this.#current);
  }
}

function newEpisode(): Episode {
  const quiet = { ...LOG_SAMPLES };
  return { snapshots: 0, transferStartMs: undefined, installSamples: 0, window: [], quiet };
}

function advance(episode: Episode, now: Position): CatchUp {
  const { transfer } = now;
  if (transfer !== undefined && transfer.startMs !== episode.transferStartMs) {
    episode.transferStartMs = transfer.startMs;
    episode.snapshots++;
    episode.installSamples = 0;
  }
  const before = episode.window.at(-1);
  if (before?.transfer?.startMs !== transfer?.startMs || before?.isInstalling === true) episode.window = [];
  episode.window = [...episode.window.slice(-PATIENCE_SAMPLES), now];
  const estimate = transfer === undefined ? estimateWithoutTransfer(episode, now) : estimateTransfer(episode, transfer);
  const hasRecovered = estimate.phase === "entries" && episode.window.length > RATE_SAMPLES;
  return episode.snapshots > SNAPSHOTS_MAX && !hasRecovered ? { ...estimate, problem: "snapshots" } : estimate;
}

function estimateTransfer(episode: Episode, { bytes, totalBytes, isComplete }: DatabaseTransfer): CatchUp {
  episode.installSamples++;
  if (isComplete) return { phase: "installing" };
  const { window } = episode;
  const from = window.at(-RATE_SAMPLES - 1) ?? window[0]!;
  const seconds = (window.at(-1)!.atMs - from.atMs) / 1000;
  const bytesPerSecond = seconds > 0 ? (bytes - from.transfer!.bytes) / seconds : undefined;
  const isStalled = window.length > PATIENCE_SAMPLES && window[0]!.transfer!.bytes === bytes;
  return {
    phase: "database",
    receivedBytes: bytes,
    totalBytes,
    bytesPerSecond,
    secondsLeft: totalBytes !== undefined && bytesPerSecond ? (totalBytes - bytes) / bytesPerSecond : undefined,
    problem: isStalled ? "stalled" : undefined,
  };
}

function estimateWithoutTransfer(episode: Episode, now: Position): CatchUp {
  const { window } = episode;
  const standsStill = now.index === (window.at(-2)?.index ?? now.index);
  const mayInstall = episode.installSamples > 0 && standsStill;
  episode.installSamples = Math.max(0, episode.installSamples - 1);
  if (now.isInstalling === true || mayInstall) {
    episode.window = [now];
    return { phase: "installing" };
  }
  // The first acknowledgement after a snapshot is a jump, and says nothing about the rate.
  if (window[0]!.index === 0 && now.index > 0) episode.window = [now];
  const [oldest] = episode.window;
  const estimate = estimateEntries({ from: episode.window.at(-RATE_SAMPLES - 1) ?? oldest!, to: now });
  if (episode.window.length <= PATIENCE_SAMPLES || entriesBehind(now) < entriesBehind(oldest!)) return estimate;
  return { ...estimate, problem: now.index === oldest!.index ? "stalled" : "slow" };
}

function eventOf({ quiet }: Episode, catchUp: CatchUp): CatchUpEvent | undefined {
  const { problem } = catchUp;
  quiet.progress++;
  quiet.warning++;
  const kind = problem === undefined ? "progress" : "warning";
  if (quiet[kind] < LOG_SAMPLES[kind]) return undefined;
  quiet[kind] = 0;
  return problem === undefined ? { kind: "progress", catchUp } : { kind: "warning", catchUp, problem };
}
