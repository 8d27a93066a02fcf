/**
 * Finds wrong data before clients do. The *scrubber* rereads the files (ADR 0057), a starting member *proves* that it
 * holds the same state as a majority (ADR 0067), and running members compare their compaction hashes. What is found
 * goes into `member.damage`. A damaged member then refuses its clients, and `start/repair` replaces its files.
 */

import type { MetricFamilies } from "../../base/metric-families.ts";
import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { MemberMetrics } from "../../etcd/member/metrics/member-metrics.ts";
import { jobGroup, periodicJob } from "../../etcd/member/upkeep/job.ts";
import { refuseOnDamage } from "./damaged-calls.ts";
import { failedReadJob } from "./failed-read-job.ts";
import { HashMonitor } from "./hash-monitor.ts";
import { scrubberJob } from "./scrubber.ts";
import type { ProofParts } from "./state-proof.ts";
import { StateProof } from "./state-proof.ts";
import { VoterDisks } from "./voter-disks.ts";

interface Parts extends Pick<ProofParts, "requests" | "suspicion" | "onObstacle"> {
  readonly services: Pick<MemberServices, "corruption" | "gate">;
}

export function integrityFeature(member: Member, { services, requests, suspicion, onObstacle }: Parts): Feature {
  const { config, damage } = member;
  const { wal } = member.stored;
  const proof = new StateProof(member, { requests, corruption: services.corruption, suspicion, onObstacle });
  // Do not interrupt streams on a damaged member until it is known that another voter can serve them.
  const failRefusedStreams = (): void => {
    if (damage.isOutvoted || !voterDisks.isAwaitingResponse) services.gate.admission.failRefusedStreams();
  };
  const voterDisks = new VoterDisks(member, failRefusedStreams);
  damage.onChange.add(failRefusedStreams);
  const hashes = new HashMonitor(member, requests);
  const hashChecks = { periodMs: config.compactHashCheckTimeMs, failureMessage: "failed to compare compaction hashes" };
  return {
    ...jobGroup(
      { start: () => undefined, stop: () => proof.stop() },
      scrubberJob(member, wal),
      failedReadJob(member, wal),
      voterDisks,
      config.autoMaintenance ? periodicJob(member, hashChecks, () => hashes.check()) : undefined,
    ),
    proof,
    untilReady: () => proof.prove(),
    refuseCall: (method) => refuseOnDamage(member, voterDisks, method),
    metrics: (families) => integrityFamilies(families, member.metrics),
  };
}

function integrityFamilies(families: MetricFamilies, metrics: MemberMetrics): void {
  families.counter(
    "etcd_ts_disk_scrubs_total",
    "Passes of the scrubber over the database and the WAL.",
    () => metrics.disk.scrubs,
  );
  families.counter(
    "etcd_ts_disk_scrubbed_bytes_total",
    "Bytes that the scrubber has read.",
    () => metrics.disk.scrubbedBytes,
  );
  families.counter(
    "etcd_ts_maintenance_hash_checks_total",
    "Comparisons of a compaction hash with the other members that reached a verdict.",
    () => metrics.maintenance.hashChecks,
  );
  families.gauge(
    "etcd_ts_maintenance_hash_mismatch",
    "1 if the members' compaction hashes differed when they were last compared.",
    () => Number(metrics.maintenance.hasHashMismatch),
  );
}
