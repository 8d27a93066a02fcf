/**
 * When a member polls the backup archive, takes over and ships (docs/internals/backup-format.md).
 *
 *   following ◄── the archive keeps up ── unsure ── entries are due ──► waiting ── its turn ──► shipping
 *
 * Members coordinate through the archive alone, because the leader may be a stock etcd. A poll that finds another
 * writer's progress ends `waiting` and `shipping`. Two shippers at once only write redundant objects. A poll costs as
 * much as an upload, so polls grow rarer for as long as nothing unusual happens. All times are monotonic.
 */
import { assert, unreachable } from "../../base/assert.ts";

/** In units of {@link ShippingTimes.intervalMs}. */
const SHIPPER_POLL_MIN = 5;
const DEPUTY_POLL_MAX = 20;
const POLL_MAX = 60;
const TAKEOVER = 3;
/** Noticing a dead connection may already have taken five seconds. */
const TAKEOVER_DISCONNECTED = 1.5;
const TAKEOVER_PER_RANK = 2;

export interface ShippingTimes {
  /** The unit of polls and takeovers. */
  readonly intervalMs: number;
  /** Between segments while entries arrive, and while none do. */
  readonly shipMs: number;
  readonly heartbeatMs: number;
}

export interface ShippingState {
  readonly role: "unsure" | "following" | "waiting" | "shipping";
  /** Since when the member has had this role without a disturbance. */
  readonly sinceMs: number;
  readonly polledMs: number;
  /** When the archive was last seen to advance. */
  readonly advancedMs: number;
}

export interface ShippingView {
  readonly nowMs: number;
  readonly times: ShippingTimes;
  readonly memberId: bigint;
  readonly memberIds: readonly bigint[];
  /** The last known segment, and this member's connection to its writer. Undefined until a history is found. */
  readonly tip:
    | { readonly writerId: bigint; readonly connectedSinceMs: number | undefined; readonly isRestorable: boolean }
    | undefined;
  /** The age of the oldest applied entry after the tip; undefined if there is none. */
  readonly backlogMs: number | undefined;
  /** A segment must not wait for its interval, as after a new base or a clock jump. */
  readonly isUrgent: boolean;
}

export type ShippingEvent =
  | { readonly kind: "polled"; readonly hasOtherAdvanced: boolean }
  | { readonly kind: "shipped"; readonly startMs: number }
  /** `disturbed`: the member was stalled or the leader changed, so that another member may have taken over. */
  | { readonly kind: "tookOver" | "lacksEntries" | "failed" | "disturbed" };

export type ShippingStep =
  | { readonly kind: "wait" | "shipEntries" | "heartbeat" }
  | { readonly kind: "takeOver"; readonly mayLeaveGap: boolean };

const NEVER = Number.NEGATIVE_INFINITY;

export const SHIPPING_START: ShippingState = { role: "unsure", sinceMs: 0, polledMs: NEVER, advancedMs: 0 };

/** Between rounds. A round is a poll, if one is due, and then a step. */
export function roundMs({ intervalMs, shipMs }: ShippingTimes): number {
  return shipMs / Math.ceil(shipMs / intervalMs);
}

/** `view` is from after the event. */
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
      // An outage restarts the delay, or all members would take over at once when it ends.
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
  // The shipper may be about to upload entries that have only just arrived.
  if (state.role === "following" && isEarly(view) && isTrusted(state, view)) return "following";
  return isSegmentDue(state, view) ? "waiting" : "unsure";
}

function isEarly({ backlogMs, times }: ShippingView): boolean {
  return backlogMs !== undefined && backlogMs < times.shipMs;
}

/** A peer that has reconnected since its last known segment may have been restarted without a backup. */
function isTrusted({ advancedMs }: ShippingState, { tip }: ShippingView): boolean {
  return tip?.connectedSinceMs !== undefined && tip.connectedSinceMs <= advancedMs;
}

function isSegmentDue({ advancedMs }: ShippingState, { tip, backlogMs, nowMs, times }: ShippingView): boolean {
  if (tip === undefined || nowMs - advancedMs >= times.heartbeatMs) return true;
  return backlogMs !== undefined && backlogMs >= times.shipMs - roundMs(times);
}

/** For how long this member has known of one undisturbed shipper. */
export function calmMs({ role, sinceMs }: ShippingState, nowMs: number): number {
  return role === "shipping" || role === "following" ? Math.max(0, nowMs - sinceMs) : 0;
}

export function isPollDue(state: ShippingState, view: ShippingView): boolean {
  const { nowMs, times, tip } = view;
  const hasPaused = (min: number, max: number): boolean => {
    const intervals = Math.min(max, Math.max(min, (2 * calmMs(state, state.polledMs)) / times.intervalMs));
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

/** The place in the order of succession, which the last shipper is not part of. */
function rankOf({ memberId, memberIds, tip }: ShippingView): number {
  if (tip?.writerId === memberId) return memberIds.length - 1;
  return memberIds.filter((id) => id < memberId && id !== tip?.writerId).length;
}

/** A member that would leave a gap waits until all others have had their turn. */
function isTurn({ sinceMs }: ShippingState, view: ShippingView, leavesGap: boolean): boolean {
  const { memberId, memberIds, tip, nowMs, times } = view;
  if (memberIds.length === 1 || (tip?.writerId === memberId && !leavesGap)) return true;
  let intervals = TAKEOVER_PER_RANK * rankOf(view);
  if (leavesGap) intervals += TAKEOVER + TAKEOVER_PER_RANK * memberIds.length;
  else if (tip !== undefined) intervals += tip.connectedSinceMs === undefined ? TAKEOVER_DISCONNECTED : TAKEOVER;
  return nowMs - sinceMs >= intervals * times.intervalMs;
}
