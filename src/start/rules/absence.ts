/**
 * Tells a data directory that was moved from an old copy of it, by what a peer has seen (ADR 0061). The files look the
 * same in both cases. But if the member stopped cleanly on these files, and a peer has found its port closed from then
 * until this start, it has not run on any others, so its log has all that it acknowledged.
 *
 * Only a machine that responds shows that no member runs on it. A request that times out shows nothing, because the
 * member may be running behind a network partition.
 */
import type { PeerState } from "../join/rules/bootstrap-step.ts";
import type { Absence } from "../join/rules/cluster-recognition.ts";

/** The longest time without an observation. It is about as long as a start and an election take. */
export const BLIND_MS_MAX = 2000;

/** What a running member has seen of the peers that it has lost contact with. */
export class Absences {
  readonly #seen = new Map<bigint, { readonly fromMs: number; toMs: number }>();

  /** False once the observations have a gap, after which no further one proves anything. */
  isWatched(memberId: bigint, nowMs: number): boolean {
    return nowMs - (this.#seen.get(memberId)?.toMs ?? nowMs) <= BLIND_MS_MAX;
  }

  /** Records the responses from all of a member's peer URLs. */
  observe(memberId: bigint, states: readonly PeerState[], nowMs: number): void {
    const isAbsent = states.some((state) => state.kind !== "silent" || state.isRefused === true);
    if (states.some(({ kind }) => kind === "member")) this.end(memberId);
    else if (isAbsent && this.isWatched(memberId, nowMs))
      this.#seen.set(memberId, { fromMs: this.#seen.get(memberId)?.fromMs ?? nowMs, toMs: nowMs });
  }

  /** Records that the member runs. */
  end(memberId: bigint): void {
    this.#seen.delete(memberId);
  }

  list(nowMs: number): Absence[] {
    return [...this.#seen].map(([memberId, { fromMs, toMs }]) => ({
      memberId,
      fromAgeMs: Math.round(nowMs - fromMs),
      toAgeMs: Math.round(nowMs - toMs),
    }));
  }
}

/**
 * True if `seen` covers the whole of `own`, which reaches from a member's clean stop to its present start. The stop is
 * dated by the wall clock, so after a quick move to a machine whose clock is a little behind, it seems the later one.
 */
export function covers(seen: Absence, own: Absence): boolean {
  const isOwn = seen.memberId === own.memberId && own.fromAgeMs >= own.toAgeMs - BLIND_MS_MAX;
  const stopAgeMs = Math.max(own.fromAgeMs, own.toAgeMs);
  return isOwn && seen.fromAgeMs >= stopAgeMs - BLIND_MS_MAX && seen.toAgeMs <= own.toAgeMs + BLIND_MS_MAX;
}

/** Formats absences for an HTTP header, as `ID:FROM:TO` separated by commas. */
export function absencesText(absences: readonly Absence[]): string {
  return absences.map(({ memberId, fromAgeMs, toAgeMs }) => `${memberId}:${fromAgeMs}:${toAgeMs}`).join();
}

export function parseAbsences(text: string): Absence[] {
  return [...text.matchAll(/\b(\d{1,20}):(\d{1,15}):(\d{1,15})\b/g)].map(([, id, from, to]) => ({
    memberId: BigInt(id!),
    fromAgeMs: Number(from),
    toAgeMs: Number(to),
  }));
}
