/**
 * Checks disk and peer latency, using the histograms that each member has kept since it started. Also checks for CPU
 * starvation.
 */
import type { Step } from "../../../base/remedy/problem.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import { isServing, metricsOf, nameOf, responding } from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { type Buckets, histogram, metricValue } from "../metrics.ts";
import type { RespondingMember, Survey } from "../survey.ts";

/**
 * A latency limit. It is exceeded when more than `share` of the samples, and at least `countMin`, took longer than
 * `seconds`.
 */
interface Limit {
  readonly seconds: number;
  readonly share: number;
  /** The minimum number of slow samples, so that a few stalls on a busy machine raise no warning. */
  readonly countMin: number;
}

const WAL_LIMITS: readonly Limit[] = [
  { seconds: 0.5, share: 0.01, countMin: 20 },
  { seconds: 0.03, share: 0.5, countMin: 100 },
];
const COMMIT_LIMITS: readonly Limit[] = [{ seconds: 0.25, share: 0.01, countMin: 20 }];
const CPU_WAIT_RATIO_MAX = 0.25;
const THROTTLED_SECONDS_MAX = 10;
/** Limits for peer round trips. `countMin` is low because a member takes only one sample every 30 s. */
const PEER_LIMITS: readonly Limit[] = [{ seconds: 0.15, share: 0.1, countMin: 5 }];

export function* checkDisks(survey: Survey, etcdctl: Etcdctl): Results {
  yield* missingMetrics(survey);
  for (const member of responding(survey).filter(isShortOfCpu)) yield cpuFinding(member);
  const slow = responding(survey).filter((member) => diskEvidence(member).length > 0 || isShortOfCpu(member));
  const successor = responding(survey).find((m) => !slow.includes(m) && !m.isLearner && isServing(m));
  for (const member of slow.filter((each) => !isShortOfCpu(each))) {
    const remedy: Step[] = [
      {
        text: "Give it an SSD of its own. To see the load on its disks, run there:",
        command: reading`iostat -dx 1 5`,
      },
    ];
    const waitedSeconds = cpuMetric(member, "wait_seconds_total");
    // The disk histograms are cumulative since the member started. CPU throttling makes the disk look slow, so
    // throttling that is long over may be the real cause.
    if (cpuMetric(member, "throttled_seconds_total") >= THROTTLED_SECONDS_MAX)
      remedy.unshift({
        text: `It has also waited ${Math.round(waitedSeconds)} s for a core under a CPU limit, which looks the same. If that is over, restart it and check again first.`,
      });
    if (member.state.isLeader && successor !== undefined)
      remedy.push({
        text: `Meanwhile let ${nameOf(successor)} lead:`,
        command: changing`${etcdctl(member.endpoint.url)} move-leader ${successor.id}`,
      });
    const summary = `the disk of member ${nameOf(member)} is slow`;
    yield {
      code: "slow-disk",
      severity: "warning",
      memberId: member.id,
      summary,
      evidence: diskEvidence(member),
      remedy,
    };
  }
}

function cpuMetric(member: RespondingMember, name: string): number {
  return metricValue(metricsOf(member) ?? new Map(), `etcd_ts_cpu_${name}`) ?? 0;
}

/**
 * True if the member often waits for a CPU core. Its disk and round trips then look slow too, so they are not checked.
 * Stock etcd has no such metric.
 */
function isShortOfCpu(member: RespondingMember): boolean {
  return cpuMetric(member, "wait_ratio") >= CPU_WAIT_RATIO_MAX;
}

function cpuFinding(member: RespondingMember): Finding {
  const percent = Math.round(100 * cpuMetric(member, "wait_ratio"));
  const throttledSeconds = cpuMetric(member, "throttled_seconds_total");
  const isThrottled = throttledSeconds >= cpuMetric(member, "wait_seconds_total") / 2;
  return {
    code: "short-of-cpu",
    severity: "warning",
    memberId: member.id,
    summary: `member ${nameOf(member)} is short of CPU`,
    evidence: [
      `it waited for a core for ${percent}% of the last minute`,
      ...(isThrottled ? [`its CPU limit has stopped it for ${Math.round(throttledSeconds)} s`] : []),
      ...diskEvidence(member).map((text) => `${text}, which includes such waits`),
    ],
    remedy: [
      isThrottled
        ? { text: "Raise or remove its CPU limit (resources.limits.cpu, or CPUQuota under systemd)." }
        : { text: "Reserve a core for it. To see what else uses the CPU, run there:", command: reading`top -b -n 1` },
    ],
  };
}

function diskEvidence(member: RespondingMember): string[] {
  const metrics = metricsOf(member) ?? new Map();
  return [
    ...exceeded(histogram(metrics, "etcd_disk_wal_fsync_duration_seconds"), WAL_LIMITS, "WAL syncs"),
    ...exceeded(histogram(metrics, "etcd_disk_backend_commit_duration_seconds"), COMMIT_LIMITS, "database commits"),
  ];
}

export function* checkPeerLatency(survey: Survey): Results {
  yield* missingMetrics(survey);
  for (const peer of responding(survey)) {
    const evidence: string[] = [];
    for (const member of responding(survey)) {
      const metrics = metricsOf(member);
      if (member === peer || metrics === undefined || isShortOfCpu(member) || isShortOfCpu(peer)) continue;
      const buckets = histogram(metrics, "etcd_network_peer_round_trip_time_seconds", { To: peer.id });
      if (!buckets.at(-1)?.count) yield { skipped: "not all round trips have been measured yet" };
      evidence.push(...exceeded(buckets, PEER_LIMITS, `round trips from ${nameOf(member)}`));
    }
    if (evidence.length === 0) continue;
    const host = /\/\/\[?(.*?)\]?:\d+$/.exec(peer.peerUrls[0] ?? "")?.[1] ?? "HOST";
    yield {
      code: "slow-peer",
      severity: "warning",
      memberId: peer.id,
      summary: `round trips to member ${nameOf(peer)} are slow`,
      evidence,
      remedy: [
        {
          text: "Measure the network from another member. If it is fast, one of the two lacks CPU time.",
          command: reading`ping -c 10 -- ${host}`,
        },
      ],
    };
  }
}

export function* missingMetrics(survey: Survey): Results {
  for (const member of responding(survey)) {
    const { metrics } = member.endpoint;
    if (!metrics.ok) yield { skipped: `no metrics from ${nameOf(member)}: ${metrics.reason}` };
  }
}

function exceeded(buckets: Buckets, limits: readonly Limit[], what: string): string[] {
  const total = buckets.at(-1)?.count ?? 0;
  return limits.flatMap(({ seconds, share, countMin }) => {
    const bucket = buckets.find(({ bound }) => bound >= seconds);
    const slow = total - (bucket?.count ?? total);
    if (slow < countMin || slow <= total * share) return [];
    return `${slow} of ${total} ${what} since its start took more than ${Math.floor(bucket!.bound * 1000)} ms`;
  });
}
