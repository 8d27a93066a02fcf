/** The faults of the benchmark, by the name that selects them. */
import type { ProcessMember } from "../../test/real/process-cluster.ts";
import type { SickCluster, SickClusterOptions } from "../../test/real/sick-cluster.ts";

export interface Roles {
  readonly sick: ProcessMember;
  /** In the order of the members, so the first is a follower if the leader is sick. */
  readonly others: readonly ProcessMember[];
}

export interface Row extends Pick<SickClusterOptions, "sharesDisk" | "roundTripMs"> {
  readonly title: string;
  /** With "nobody" the row is a control: the leader must stay, and no call may be refused. */
  readonly sick: "leader" | "follower" | "nobody";
  /** Default: 3. */
  readonly members?: number;
  /** The pinned client uses the sick member instead of the others. */
  readonly pinsSick?: boolean;
  /** How long the load runs before the count begins. Default: 3. */
  readonly warmUpSeconds?: number;
  /** Multiplies the rate of the calls. */
  readonly load?: number;
  /** The fault lasts this long, is absent for as long, and so on. */
  readonly alternatesMs?: number;
  begin?(cluster: SickCluster, roles: Roles): void;
}

/** By then V8 has optimized the path of a request, as in a member that has been in service. */
const COMPILED_SECONDS = 30;

type Fault = NonNullable<Row["begin"]>;

const disk =
  (iops: number): Fault =>
  (cluster, { sick }) =>
    cluster.limitDisk(sick, iops);
const cpu =
  (cpus: number): Fault =>
  (cluster, { sick }) =>
    cluster.limitCpu(sick, cpus);
const loss =
  (share: number): Fault =>
  (cluster, { sick }) =>
    cluster.losePackets(sick, share);
const everywhere =
  (fault: Fault): Fault =>
  (cluster) => {
    for (const sick of cluster.processes.members) fault(cluster, { sick, others: [] });
  };

export const ROWS: Readonly<Record<string, Row>> = {
  kill: {
    title: "the leader is killed",
    sick: "leader",
    begin: (cluster, { sick }) => void cluster.processes.stop(sick, "SIGKILL"),
  },
  vanish: { title: "all of the leader's packets vanish", sick: "leader", begin: loss(1) },
  disk: { title: "the leader's disk has 20 IOPS", sick: "leader", begin: disk(20) },
  "disk-1": { title: "the leader's disk has 1 IOPS", sick: "leader", begin: disk(1) },
  cpu: { title: "the leader has 2% of a core", sick: "leader", warmUpSeconds: COMPILED_SECONDS, begin: cpu(0.02) },
  loss: { title: "the leader loses 10% of its packets", sick: "leader", begin: loss(0.1) },
  link: {
    title: "the link between the leader and one follower is cut",
    sick: "leader",
    begin: (cluster, { sick, others }) => cluster.cutLink([sick, others[0]!]),
  },
  "follower-disk": { title: "a follower's disk has 20 IOPS", sick: "follower", begin: disk(20) },
  "follower-cpu": {
    title: "a follower has 2% of a core",
    sick: "follower",
    warmUpSeconds: COMPILED_SECONDS,
    begin: cpu(0.02),
  },
  frozen: {
    title: "the leader is frozen",
    sick: "leader",
    begin: (cluster, { sick }) => cluster.freeze(sick),
  },
  flapping: {
    title: "the leader has 2% of a core in 3 s of every 6",
    sick: "leader",
    alternatesMs: 3000,
    begin: cpu(0.02),
  },
  five: {
    title: "the leader of five has 2% of a core, seconds after its start",
    sick: "leader",
    members: 5,
    begin: cpu(0.02),
  },
  "own-disk": {
    title: "the pinned client's own member, a follower, has 20 IOPS",
    sick: "follower",
    pinsSick: true,
    begin: disk(20),
  },
  "own-stall": {
    title: "the disk of the pinned client's own member, the leader, stalls",
    sick: "leader",
    pinsSick: true,
    begin: (cluster, { sick }) => cluster.stallDisk(sick),
  },
  healthy: { title: "no fault", sick: "nobody" },
  "all-slow": { title: "every disk has 20 IOPS", sick: "nobody", begin: everywhere(disk(20)) },
  "all-far": { title: "100 ms between the members", sick: "nobody", roundTripMs: 100 },
  "all-overloaded": {
    title: "every member has 10% of a core, under three times the load",
    sick: "nobody",
    load: 3,
    begin: everywhere(cpu(0.1)),
  },
  "all-one-disk": {
    title: "all members and a busy neighbour share 100 IOPS",
    sick: "nobody",
    sharesDisk: true,
    begin: (cluster, { sick }) => {
      cluster.limitDisk(sick, 100);
      cluster.occupyDisk(sick);
    },
  },
};
