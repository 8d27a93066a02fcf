/** The kinds of injected faults, and how often each is chosen. */
import type { SeededRandom } from "./random.ts";

export const FAULTS = {
  crash: "one member loses its power or is killed",
  crashAtDisk: "the same in the middle of its next disk operations",
  crashVoter: "a member is lost right after it has voted, and comes back at once; who was elected may not be heard",
  crashAll: "all members lose their power at once",
  partition: "members are cut off from others, in one direction or both",
  firewall: "a firewall refuses the connections of a running member, on one link after another",
  weather: "packets get lost, doubled and late",
  longWrite: "something happens to a member in the middle of a write of many keys",
  diskError: "a write or sync fails",
  diskFull: "a disk is full for a while",
  diskFullFor: "there is no room for one kind of files for a while",
  diskStall: "writes and syncs take seconds",
  moveAway: "a data directory is moved elsewhere, and back",
  stop: "a process is stopped and continued, and may hear nothing for a while",
  throttle: "a process gets the processor for a few milliseconds at a time",
  sick: "a member has a slow disk, little CPU, a lossy link or a cut link, for long enough to be noticed",
  restart: "a member is stopped gracefully and started again in the same process",
  lag: "a member falls behind and takes long to open the database that it is sent; then the leader may change",
  clock: "a wall clock jumps",
  transfer: "the leader hands over",
  compact: "old revisions are compacted",
  maintain: "a member is asked for something that takes long: a large list, a backup, a hash, a defragmentation",
  metaPage: "a bit of a meta page turns over while a member is down",
  downgrade: "a downgrade is enabled, or cancelled",
  members: "members are added as learners, promoted, and removed",
  replace: "a member loses its disk for good, and comes back with an empty one as a new member",
} as const;
export type Fault = keyof typeof FAULTS;
type ClusterFault =
  | "crashVoter"
  | "crashAll"
  | "longWrite"
  | "partition"
  | "weather"
  | "clock"
  | "transfer"
  | "compact"
  | "downgrade"
  | "members"
  | "replace";
/** The faults that affect a single member. */
export type MemberFault = Exclude<Fault, ClusterFault>;

/** The relative frequency of each fault. */
const WEIGHTS: Readonly<Record<Fault, number>> = {
  crash: 10,
  crashAtDisk: 8,
  crashVoter: 4,
  crashAll: 3,
  partition: 14,
  firewall: 5,
  weather: 6,
  longWrite: 20,
  diskError: 3,
  diskFull: 3,
  diskFullFor: 4,
  diskStall: 5,
  moveAway: 3,
  stop: 8,
  throttle: 6,
  sick: 12,
  restart: 6,
  lag: 8,
  clock: 3,
  transfer: 4,
  compact: 10,
  maintain: 14,
  metaPage: 4,
  downgrade: 3,
  members: 6,
  replace: 3,
};

/** Picks one of the faults at random, by weight. */
export function drawFault(faults: readonly Fault[], random: SeededRandom): Fault {
  const total = faults.reduce((sum, fault) => sum + WEIGHTS[fault], 0);
  let dice = random.integer(total);
  for (const fault of faults) {
    dice -= WEIGHTS[fault];
    if (dice < 0) return fault;
  }
  return faults[0]!;
}
