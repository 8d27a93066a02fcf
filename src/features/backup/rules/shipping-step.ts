/**
 * The state machine that decides when a member polls the backup archive, takes over as the "shipper", and ships
 * (uploads) segments of Raft entries (docs/internals/backup-format.md).
 *
 *   following ◄── the archive keeps up ── unsure ── entries are due ──► waiting ── its turn ──► shipping
 *
 * Members coordinate only through the archive, because the leader may be stock etcd. A member leaves `waiting` or
 * `shipping` when a poll shows that another member has uploaded. Two simultaneous shippers are harmless: they only
 * write redundant objects. A poll costs as much as an upload, so polls back off while nothing unusual happens. All
 * times are monotonic.
 */
import { assert, unreachable } from "../../../base/assert.ts";

/** The poll intervals and takeover delays below are in units of {@link ShippingTimes.intervalMs}. */
const SHIPPER_POLL_MIN = 5;
const DEPUTY_POLL_MAX = 20;
const POLL_MAX = 60;
const TAKEOVER = 3;
/**
 * The takeover delay is shorter if the shipper is disconnected, because detecting the dead connection may already have
 * taken five seconds.
 */
const TAKEOVER_DISCONNECTED = 1.5;
const TAKEOVER_PER_RANK = 2;

export interface ShippingTimes {
  /** The time unit of poll intervals and takeover delays. */
  readonly intervalMs: number;
  /** The interval between segments while entries arrive. */
  readonly shipMs: number;
  /** The interval between empty segments (heartbeats) while no entries arrive. */
  readonly heartbeatMs: number;
}

export interface ShippingState {
  readonly role: "unsure" | "following" | "waiting" | "shipping";
  /**
   * The time when the member took this role, or when a failure or a disturbance (a stall of this member, or a leader
   * change) last reset the timer.
   */
  readonly sinceMs: number;
  readonly polledMs: number;
  /** The time when a new segment was last seen in the archive. */
  readonly advancedMs: number;
}

export interface ShippingView {
  readonly nowMs: number;
  readonly times: ShippingTimes;
  readonly memberId: bigint;
  readonly memberIds: readonly bigint[];
  /**
   * The last known segment: the member that wrote it, and since when this member has been connected to that writer.
   * Undefined until this cluster's backup has been found in the archive.
   */
  readonly tip:
    | { readonly writerId: bigint; readonly connectedSinceMs: number | undefined; readonly isRestorable: boolean }
    | undefined;
  /** The age of the oldest applied entry after the last known segment, or undefined if there is none. */
  readonly backlogMs: number | undefined;
  /**
   * True if the next segment must be uploaded without waiting for its interval, for example after a new database
   * snapshot in the archive, or a clock jump.
   */
  readonly isUrgent: boolean;
}

export type ShippingEvent =
  | { readonly kind: "polled"; readonly hasOtherAdvanced: boolean }
  | { readonly kind: "shipped"; readonly startMs: number }
  /**
   * `disturbed`: the member was stalled or the leader changed, so another member may have taken over as the shipper.
   */
  | { readonly kind: "tookOver" | "lacksEntries" | "failed" | "disturbed" };

export type ShippingStep =
  | { readonly kind: "wait" | "shipEntries" | "heartbeat" }
  | { readonly kind: "takeOver"; readonly mayLeaveGap: boolean };

const NEVER = Number.NEGATIVE_INFINITY;

export const SHIPPING_START: ShippingState = { role: "unsure", sinceMs: 0, polledMs: NEVER, advancedMs: 0 };

/**
 * Returns the interval between rounds. In each round the member polls the archive if a poll is due, and then runs
 * {@link shippingStep}.
 */
export function roundMs({ intervalMs, shipMs }: ShippingTimes): number {
  return shipMs / Math.ceil(shipMs / intervalMs);
}

/** Returns the state after an event. `view` must already reflect the event. */
export function nextShippingState(state: ShippingState, event: ShippingEvent, view: ShippingView): ShippingState {
  const { nowMs } = view;
  switch (event.kind) {
    case "polled": {
      const polled = { ...state, polledMs: nowMs, advancedMs: event.hasOtherAdvanced ? nowMs : state.advancedMs };
      const role = roleAfterPoll(polled, event.hasOtherAdvanced, view);
      const continues = role === state.role && !(role === "waiting" && event.hasOtherAdvanced);
      return { ...polled, role, sinceMs: continues ? state.sinceMs : nowMs };
    }
    case "tookOver":
      assert(state.role === "waiting" && view.tip !== undefined, "a member takes over a history after waiting");
      return { ...state, role: "shipping", sinceMs: nowMs };
    case "shipped":
      assert(state.role === "shipping", "only the shipper ships");
      return { ...state, advancedMs: event.startMs };
    case "lacksEntries":
      assert(state.role === "shipping", "only the shipper reads entries");
      return { ...state, role: "unsure", sinceMs: nowMs, polledMs: NEVER };
    case "failed":
      // A failure restarts the takeover delay. Otherwise all members would take over at once when an archive outage is
      // over.
      return { ...state, role: state.role === "shipping" ? "shipping" : "unsure", sinceMs: nowMs, polledMs: NEVER };
    case "disturbed":
      return state.role === "waiting" ? state : { ...state, sinceMs: nowMs };
    default:
      return unreachable(event);
  }
}

function roleAfterPoll(state: ShippingState, hasOtherAdvanced: boolean, view: ShippingView): ShippingState["role"] {
  const { tip, backlogMs = 0, times } = view;
  if (state.role === "shipping" && !hasOtherAdvanced) return "shipping";
  const keepsUp = hasOtherAdvanced && backlogMs < times.shipMs + 1.5 * times.intervalMs;
  if (keepsUp && tip?.connectedSinceMs !== undefined) return "following";
  // Do not prepare to take over yet: the shipper may be about to upload entries that have only just arrived.
  if (state.role === "following" && isEarly(view) && isTrusted(state, view)) return "following";
  return isSegmentDue(state, view) ? "waiting" : "unsure";
}

function isEarly({ backlogMs, times }: ShippingView): boolean {
  return backlogMs !== undefined && backlogMs < times.shipMs;
}

/**
 * Whether the last shipper has stayed connected since its last known segment. If it has reconnected, it may have been
 * restarted with backups disabled.
 */
function isTrusted({ advancedMs }: ShippingState, { tip }: ShippingView): boolean {
  return tip?.connectedSinceMs !== undefined && tip.connectedSinceMs <= advancedMs;
}

function isSegmentDue({ advancedMs }: ShippingState, { tip, backlogMs, nowMs, times }: ShippingView): boolean {
  if (tip === undefined || nowMs - advancedMs >= times.heartbeatMs) return true;
  return backlogMs !== undefined && backlogMs >= times.shipMs - roundMs(times);
}

/** Returns how long this member has been the shipper, or has been following one, without a disturbance. */
export function undisturbedMs({ role, sinceMs }: ShippingState, nowMs: number): number {
  return role === "shipping" || role === "following" ? Math.max(0, nowMs - sinceMs) : 0;
}

export function isPollDue(state: ShippingState, view: ShippingView): boolean {
  const { nowMs, times, tip } = view;
  const hasPaused = (min: number, max: number): boolean => {
    const intervals = Math.min(max, Math.max(min, (2 * undisturbedMs(state, state.polledMs)) / times.intervalMs));
    return nowMs - state.polledMs >= intervals * times.intervalMs - roundMs(times);
  };
  if (state.role === "shipping") return hasPaused(SHIPPER_POLL_MIN, POLL_MAX);
  if (state.role === "waiting") return hasPaused(1, 1) || isTurn(state, view, false);
  if (!isSegmentDue(state, view) && tip?.isRestorable === true) return false;
  if (state.role === "unsure" || !isTrusted(state, view)) return hasPaused(1, 1);
  return hasPaused(1, rankOf(view) === 0 ? DEPUTY_POLL_MAX : POLL_MAX);
}

export function shippingStep(state: ShippingState, view: ShippingView): ShippingStep {
  const { nowMs, times, backlogMs } = view;
  if (state.role === "waiting" && isTurn(state, view, false))
    return { kind: "takeOver", mayLeaveGap: isTurn(state, view, true) };
  if (state.role !== "shipping") return { kind: "wait" };
  assert(view.tip !== undefined, "the shipper has a history");
  const isDue = view.isUrgent || isSegmentDue(state, view);
  if (backlogMs === undefined) return { kind: isDue ? "heartbeat" : "wait" };
  return { kind: isDue || nowMs - state.advancedMs >= times.shipMs - roundMs(times) / 2 ? "shipEntries" : "wait" };
}

/** Returns this member's position in the takeover order. Members go in ID order, with the previous shipper last. */
function rankOf({ memberId, memberIds, tip }: ShippingView): number {
  if (tip?.writerId === memberId) return memberIds.length - 1;
  return memberIds.filter((id) => id < memberId && id !== tip?.writerId).length;
}

/**
 * Whether this member's takeover delay has passed. A member that lacks entries, and so would leave a gap in the
 * archive, waits until all others have had their turn.
 */
function isTurn({ sinceMs }: ShippingState, view: ShippingView, leavesGap: boolean): boolean {
  const { memberId, memberIds, tip, nowMs, times } = view;
  if (memberIds.length === 1 || (tip?.writerId === memberId && !leavesGap)) return true;
  let intervals = TAKEOVER_PER_RANK * rankOf(view);
  if (leavesGap) intervals += TAKEOVER + TAKEOVER_PER_RANK * memberIds.length;
  else if (tip !== undefined) intervals += tip.connectedSinceMs === undefined ? TAKEOVER_DISCONNECTED : TAKEOVER;
  return nowMs - sinceMs >= intervals * times.intervalMs;
}
