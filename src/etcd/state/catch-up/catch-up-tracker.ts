/**
 * Decides from one sample per second whether a member is catching up, estimates its speed, and decides what to log. The
 * samples are taken by the leader or by the member itself.
 *
 * Lag is measured in time, so that neither load nor network distance makes a healthy follower appear to lag. A catch-up
 * episode starts when the member is sent a database snapshot, or lacks an entry that was committed 5 s ago. It lasts
 * until the member has all entries that were committed at the previous sample. A disconnected member is not reported,
 * but its episode continues when it reconnects.
 */
import { type CatchUp, type CatchUpProblem, entriesBehind, estimateEntries } from "../../../base/catch-up.ts";

export const SAMPLE_MS = 1000;
/**
 * The following four constants count samples and not time, so that a pause of the observing process is not blamed on
 * the member.
 */
const BEHIND_SAMPLES = 5;
const RATE_SAMPLES = 10;
const PATIENCE_SAMPLES = 30;
const LOG_SAMPLES = { progress: 10, warning: 60 } as const;
/** More snapshots than this in one episode are reported as a problem. A second one can result from a leader change. */
const SNAPSHOTS_MAX = 2;

export interface DatabaseTransfer {
  /** The start time, which also identifies the transfer. */
  readonly startMs: number;
  readonly bytes: number;
  readonly totalBytes: number | undefined;
  /** True once all bytes are transferred, and the receiver is verifying them. */
  readonly isComplete: boolean;
}

export interface CatchUpSample {
  readonly atMs: number;
  readonly commitIndex: number;
  /**
   * The log index that the member has reached. Undefined if the leader took the sample and does not know the index yet.
   */
  readonly index: number | undefined;
  /** True if the member and its leader are connected. */
  readonly isConnected: boolean;
  readonly transfer?: DatabaseTransfer | undefined;
  /**
   * True while the member is opening a received database. Only set in samples that a member takes of itself, because
   * the leader cannot know this.
   */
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
   * For how many more samples a lack of progress is attributed to installing the snapshot. Installing takes no longer
   * than the transfer and its verification did.
   */
  installSamples: number;
  /** The recent samples of the current transfer, or of the entry replication since the last transfer. */
  window: Position[];
  /** The number of samples since each kind of event was last logged. */
  readonly quiet: Record<keyof typeof LOG_SAMPLES, number>;
}

export class CatchUpTracker {
  /** The commit indexes of the latest samples, oldest first. */
  readonly #commits: number[] = [];
  #episode: Episode | undefined;
  #current: CatchUp | undefined;

  /** The member's catch-up progress, or undefined if it is not catching up. */
  get current(): CatchUp | undefined {
    return this.#current;
  }

  /** Processes one sample. Returns an event to log, if any. */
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
    // Copy the transfer, because the caller keeps updating its byte count.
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
  // The index jumps with the first acknowledgement after a snapshot. Restart the window so that the jump does not
  // distort the rate.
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
