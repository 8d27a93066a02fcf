/** Names the sick members of a cluster for operators, as one member sees them. */
import { type Cause, type ClusterHealth, GRADES, isCut, peersNeeded, sicknessOf } from "./sickness.ts";

/** `unreachable`: no member that this one hears can hear it. */
export type Diagnosis = Cause | "unreachable";

/** A member that is slow stays named for this many periods, because such trouble comes in bursts. */
const HOLD_PERIODS = 100;
/** Both ends of a cut link are named, so wait until it cannot be the fault of a lossy network at one end. */
const CUT_NAMED_PERIODS = 30;

export interface Named {
  readonly diagnosis: Diagnosis;
  /** When the diagnosis last held. */
  readonly seenMs: number;
  /**
   * The causes that have been news since the member was last well. A cause is no news if it was before, or if a graver
   * one was: a stall makes the disk look slow for some seconds after it has ended.
   */
  readonly announced: readonly Cause[];
}

/** Returns the sick members by ID. `before` is the previous result, and `cluster.members[0]` is this member. */
export function nameSickMembers(
  cluster: ClusterHealth,
  before: ReadonlyMap<bigint, Named>,
  nowMs: number,
): Map<bigint, Named> {
  const own = cluster.members[0]!;
  const named = new Map<bigint, Named>();
  for (const id of [own.id, ...own.links.keys()]) {
    const found = diagnosisOf(id, cluster);
    const diagnosis = found === "link-cut" && !hasLongSilence(id, cluster) ? undefined : found;
    const held = before.get(id);
    const isHeld =
      held !== undefined && isSlowness(held.diagnosis) && nowMs - held.seenMs < HOLD_PERIODS * cluster.periodMs;
    // A member that is starved or loses packets is silent at times, and the cause says more.
    if (isHeld && (diagnosis === undefined || diagnosis === "unreachable" || diagnosis === "link-cut"))
      named.set(id, held);
    else if (diagnosis !== undefined)
      named.set(id, { diagnosis, seenMs: nowMs, announced: announce(held?.announced ?? [], diagnosis) });
  }
  return named;
}

function announce(announced: readonly Cause[], diagnosis: Diagnosis): readonly Cause[] {
  // The transport logs lost connections already.
  if (diagnosis === "unreachable") return announced;
  const isOld = announced.some((cause) => cause === diagnosis || GRADES[cause] > GRADES[diagnosis]);
  return isOld ? announced : [...announced, diagnosis];
}

/** True if the link to the member, or one of its own links, has been silent for longer than lost packets explain. */
function hasLongSilence(id: bigint, { members, periodMs }: ClusterHealth): boolean {
  const links = members.find((member) => member.id === id)?.links.values() ?? [members[0]!.links.get(id)!];
  return [...links].some(({ silentMs }) => silentMs >= CUT_NAMED_PERIODS * periodMs);
}

function isSlowness(diagnosis: Diagnosis): boolean {
  return diagnosis !== "unreachable" && diagnosis !== "link-cut" && GRADES[diagnosis] === 1;
}

function diagnosisOf(id: bigint, cluster: ClusterHealth): Diagnosis | undefined {
  const { members } = cluster;
  const member = members.find((each) => each.id === id);
  // Late acknowledgements of a member without reports do not show their cause.
  if (member !== undefined) return member.hasReport ? sicknessOf(member, cluster) : undefined;
  const own = members[0]!;
  const link = own.links.get(id)!;
  if (!isCut(link, cluster)) return undefined;
  // A member that hears no quorum cannot tell whose fault that is.
  if (members.filter((each) => each !== own && !each.isLearner).length < peersNeeded(cluster)) return undefined;
  const isHeard = members.some(({ links }) => (links.get(id)?.upMs ?? 0) > 0);
  if (!isHeard) return "unreachable";
  return sicknessOf(own, cluster) === "link-cut" ? "link-cut" : undefined;
}
