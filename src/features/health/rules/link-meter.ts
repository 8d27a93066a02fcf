/**
 * Measures the link to one peer from the health reports in both directions. Each report echoes the time of the last one
 * that its sender received, so every report completes a round trip. Reports share a connection with Raft's messages,
 * and wait for the same retransmissions.
 *
 * Silence is counted in samples, so that a pause of this process does not make its peers look silent. A gap that ends
 * the link's uptime is measured by the clock: a member that samples rarely must not seem to hear a silent peer.
 *
 * A silent link is slow until it counts as cut. From then on the whole outage is one slow sample, however long it
 * lasts: it says nothing of the link's speed afterwards, but repeated outages still add up.
 */
import type { HealthReport, Link } from "./health-report.ts";
import { netMs, type OwnDelay } from "./own-delay.ts";
import { Samples } from "./samples.ts";
import { CUT_PERIODS } from "./sickness.ts";

export const LINK_SAMPLES = 20;
/** After this many periods without a round trip, the link no longer counts as up. */
const GAP_PERIODS = 5;
/**
 * A peer without reports is judged by its connection. Members notice a dead connection up to this much later than each
 * other (etcd's read timeout), so a shorter silence shows nothing.
 */
const CONNECTION_TIMEOUT_MS = 5000;
/** The time constant with which slow spells are forgotten. */
const SPELL_PERIODS = 600;
/** The largest difference between the rates of two members' clocks. */
const DRIFT_MAX = 0.02;

export class LinkMeter {
  /** The peer's latest report. Undefined for etcd. */
  report: HealthReport | undefined = undefined;
  /** When that report arrived. */
  heardMs = 0;
  readonly #localId: bigint;
  readonly #periodMs: number;
  readonly #delaysMs: Samples = new Samples(LINK_SAMPLES);
  #slowSamples = 0;
  /** `#slowSamples` as of the last completed round trip. */
  #slowSamplesBeforeSilence = 0;
  #slowSpells = 0;
  /** This member's clock minus the peer's, as the fastest recent report shows it. */
  #offsetMs = 0;
  #echoMs = 0;
  /** The longest round trip since the last sample, or undefined if none has completed. */
  #roundTripMs: number | undefined = undefined;
  /** When the latest round trip completed. */
  #completedMs = 0;
  #silentMs = 0;
  #upMs = 0;

  constructor(localId: bigint, periodMs: number) {
    this.#localId = localId;
    this.#periodMs = periodMs;
  }

  received(report: HealthReport, nowMs: number): void {
    if (this.report === undefined) this.#silentMs = 0;
    const isSameClock = this.report !== undefined && report.sentMs >= this.report.sentMs;
    const offsetMsMax = isSameClock ? this.#offsetMs + DRIFT_MAX * (nowMs - this.heardMs) : Number.POSITIVE_INFINITY;
    this.#offsetMs = Math.min(offsetMsMax, nowMs - report.sentMs);
    this.report = report;
    this.heardMs = nowMs;
    const link = report.links.get(this.#localId);
    // An echo from the future is that of an earlier run of this member.
    if (link === undefined || link.echoMs === 0 || link.echoMs === this.#echoMs || link.echoMs > nowMs) return;
    this.#echoMs = link.echoMs;
    this.#endUptimeAfterGap(nowMs);
    this.#completedMs = nowMs;
    // If the peer has held a report for more than a period, the next one was delayed on its way there.
    const roundTripMs = nowMs - link.echoMs - Math.min(link.heldMs, this.#periodMs);
    this.#roundTripMs = Math.max(this.#roundTripMs ?? 0, roundTripMs);
  }

  /** How long ago the latest report was sent, not counting the network's least delay. It may have been read late. */
  ageMs(nowMs: number): number {
    return this.report === undefined ? 0 : nowMs - this.report.sentMs - this.#offsetMs;
  }

  /** Call once per period. `activeSinceMs` is since when the peer has been connected, if it is. */
  sample(now: {
    readonly nowMs: number;
    readonly ownDelay: OwnDelay;
    readonly activeSinceMs: number | undefined;
  }): Link {
    const { nowMs, ownDelay, activeSinceMs } = now;
    const periodMs = this.#longerPeriodMs;
    // A peer that has reconnected and sends no reports was replaced by etcd.
    const isReplaced = activeSinceMs !== undefined && activeSinceMs > this.heardMs;
    if (isReplaced && nowMs - activeSinceMs > CONNECTION_TIMEOUT_MS) this.report = undefined;
    const hasReports = this.report !== undefined;
    const isAlive = hasReports ? this.#roundTripMs !== undefined : activeSinceMs !== undefined;
    // The round trip that ends an outage is part of it.
    const isOutage = hasReports && this.#silentMs >= CUT_PERIODS * periodMs;
    this.#silentMs = isAlive ? 0 : this.#silentMs + this.#periodMs;
    const isUp = hasReports ? this.#silentMs < GAP_PERIODS * periodMs : isAlive;
    if (hasReports) this.#endUptimeAfterGap(nowMs);
    this.#upMs = isUp ? this.#upMs + this.#periodMs : 0;
    const delayMs = hasReports ? Math.max(0, this.#roundTripMs ?? this.#silentMs - periodMs) : 0;
    this.#roundTripMs = undefined;
    this.#delaysMs.add(delayMs);
    const isSlow = netMs(delayMs, ownDelay) >= this.#periodMs;
    const slowSamples = isOutage
      ? (this.#slowSamplesBeforeSilence << 1) | 1
      : (this.#slowSamples << 1) | Number(isSlow);
    this.#slowSamples = slowSamples & ((1 << LINK_SAMPLES) - 1);
    if (isAlive) this.#slowSamplesBeforeSilence = this.#slowSamples;
    const isNewSpell = !isOutage && (this.#slowSamples & 3) === 1;
    this.#slowSpells = this.#slowSpells * (1 - 1 / SPELL_PERIODS) + Number(isNewSpell);
    return {
      silentMs: hasReports ? this.#silentMs : Math.max(0, this.#silentMs - CONNECTION_TIMEOUT_MS),
      upMs: this.#upMs,
      delayMs: this.#delaysMs.mean,
      slowSamples: this.#slowSamples,
      slowSpells: this.#slowSpells,
      echoMs: this.report?.sentMs ?? 0,
      heldMs: hasReports ? Math.max(0, nowMs - this.heardMs) : 0,
    };
  }

  /** Round trips complete at the pace of the end that reports less often. */
  get #longerPeriodMs(): number {
    return Math.max(this.#periodMs, this.report?.periodMs ?? 0);
  }

  #endUptimeAfterGap(nowMs: number): void {
    if (nowMs - this.#completedMs > GAP_PERIODS * this.#longerPeriodMs) this.#upMs = 0;
  }
}
