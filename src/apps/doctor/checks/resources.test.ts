import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import type { Finding } from "../finding.ts";
import { stateFromStatus } from "../member-state.ts";
import { parseMetrics } from "../metrics.ts";
import type { Survey } from "../survey.ts";
import { checkAlarms, checkSpace } from "./storage.ts";

function findings(dbSize: number, ...metrics: string[]): Finding[] {
  const state = stateFromStatus(StatusResponse.create({ leader: 1n, dbSize, dbSizeInUse: dbSize, dbSizeQuota: 1e8 }));
  const endpoint = { url: "m1", metrics: { ok: true, value: parseMetrics(metrics.join("\n")) } };
  const survey = { members: [{ name: "m1", state, endpoint }] } as unknown as Survey;
  return [...checkSpace(survey, () => ["etcdctl"])].filter((result) => "code" in result);
}

function resource(name: string, liveBytes: number, historyBytes: number, isRefused = false): string {
  return Object.entries({
    resource_keys: 7,
    resource_live_bytes: liveBytes,
    resource_history_bytes: historyBytes,
    resource_growth_bytes_per_second: 1000,
    quota_refused_resource: Number(isRefused),
  })
    .map(([family, value]) => `etcd_ts_${family}{resource="${name}"} ${value}`)
    .join("\n");
}

const commands = ({ remedy }: Finding): string[] =>
  remedy.flatMap(({ command }) => command?.slice(0, 3).join(" ") ?? []);

test("a quota restriction does not infer a Kubernetes resource from the key alone, and advises no compaction", () => {
  const restricted = (...args: Parameters<typeof resource>): Finding[] =>
    findings(1e8, "etcd_ts_quota_restricted 1", resource(...args), resource("/registry/pods/", 1e7, 0));
  const [live, ...others] = restricted("/registry/minions/", 9e7, 0, true);
  assert.deepEqual([live!.code, live!.severity, others], ["quota-restricted", "critical", []]);
  assert.match(live!.evidence[0]!, /^\/registry\/minions\/ holds 90% of the data: 90 MB live in 7 keys/);
  assert.deepEqual(commands(live!), ["etcdctl du /registry/minions/"]);
  assert.deepEqual(commands(restricted("/registry/minions/", 1e6, 9e7, true)[0]!), []);
  assert.deepEqual(commands(restricted("/registry/--all/", 9e7, 0, true)[0]!), ["etcdctl du /registry/--all/"]);
});

test("doctor does not present a resource as the cause if it is blamed for its size alone", () => {
  const [finding] = findings(
    1e8,
    "etcd_ts_quota_restricted 1",
    resource("/registry/secrets/", 9e7, 0, true),
    resource("/registry/a.io/widgets/", 1e7, 0, true),
    'etcd_ts_quota_blamed_by_size{resource="/registry/secrets/"} 1',
  );
  assert.match(finding!.remedy[0]!.text, /^\/registry\/secrets\/ is blamed for its size alone/);
  assert.deepEqual(commands(finding!), ["etcdctl du", "etcdctl du /registry/a.io/widgets/"]);
});

test("with both NOSPACE and a quota restriction, both remedies start by clearing the alarm", () => {
  const status = stateFromStatus(StatusResponse.create({ leader: 1n, dbSize: 1e8, dbSizeQuota: 1e8 }));
  const state = { ...status, alarms: [{ type: "NOSPACE", memberId: "1" }] };
  const metrics = { ok: true, value: parseMetrics(`etcd_ts_quota_restricted 1\n${resource("/a/b/", 9e7, 0, true)}`) };
  const survey = { members: [{ name: "m1", state, endpoint: { url: "m1", metrics } }] } as unknown as Survey;
  const all = [checkAlarms, checkSpace].flatMap((check) => [...check(survey, () => ["etcdctl"])]);
  assert.deepEqual(all.filter((result) => "code" in result).map(commands), [
    ["etcdctl alarm disarm"],
    ["etcdctl alarm disarm", "etcdctl du /a/b/"],
  ]);
});

test("the remedy for NOSPACE does not clear a CORRUPT alarm", () => {
  const status = stateFromStatus(StatusResponse.create({ leader: 1n, dbSize: 1e8, dbSizeQuota: 1e8 }));
  const state = { ...status, alarms: ["NOSPACE", "CORRUPT"].map((type) => ({ type, memberId: "2" })) };
  for (const restricted of [0, 1]) {
    const metrics = { ok: true, value: parseMetrics(`etcd_ts_quota_restricted ${restricted}`) };
    const survey = { members: [{ name: "m1", state, endpoint: { url: "m1", metrics } }] } as unknown as Survey;
    const disarming = [checkAlarms, checkSpace]
      .flatMap((check) => [...check(survey, () => ["etcdctl"])])
      .flatMap((each) => ("code" in each && commands(each).includes("etcdctl alarm disarm") ? each.code : []));
    assert.deepEqual(disarming, []);
    assert.doesNotMatch(JSON.stringify([...checkSpace(survey, () => ["etcdctl"])]), /"compaction"/);
  }
});

test("doctor warns if the database is forecast to reach its quota within six hours", () => {
  const growing = (seconds: number): string[] =>
    findings(1e7, resource("/a/b/", 1e7, 0), `etcd_ts_quota_forecast_seconds{resource="/a/b/"} ${seconds}`).map(
      ({ summary }) => summary,
    );
  assert.deepEqual(growing(600), ["/a/b/ grows fastest; at the present rate the quota is reached in about 10 min"]);
  assert.deepEqual(growing(6 * 3600), []);
});

test("doctor names the largest resources of a nearly full database, and warns of a nearly full prefix quota", () => {
  assert.match(findings(9e7, resource("/a/b/", 8e7, 0))[0]!.evidence[1]!, /^\/a\/b\/ holds .* 60 kB a minute$/);
  const codes = (used: number): string[] =>
    findings(
      0,
      'etcd_ts_prefix_quota_bytes{prefix="/a/"} 100',
      `etcd_ts_prefix_quota_used_bytes{prefix="/a/"} ${used}`,
    ).map(({ code }) => code);
  assert.deepEqual([codes(90), codes(91)], [[], ["prefix-quota-near"]]);
});

test("if the members do not compact at the quota, doctor prints the compaction command instead of advising to wait", () => {
  const restricted = (historyBytes: number): Finding =>
    findings(
      1e8,
      "etcd_ts_quota_restricted 1",
      "etcd_ts_quota_rescue_compaction 0",
      resource("/a/b/", 4e7, historyBytes, true),
    )[0]!;
  assert.deepEqual(commands(restricted(6e7)), ["etcdctl compaction --physical"]);
  assert.deepEqual(commands(restricted(0)), ["etcdctl du /a/b/"]);
  assert.doesNotMatch(JSON.stringify(restricted(0)), /Then wait/);
});

/** Returns the remedy commands for NOSPACE with an 80 MB database file. `metric` says whether the disk is full. */
function noSpaceAdvice(metric: string, dbSizeQuota: number, historyBytes: number, dbSizeInUse = 8e7): string[] {
  const status = stateFromStatus(StatusResponse.create({ leader: 1n, dbSize: 8e7, dbSizeInUse, dbSizeQuota }));
  const state = { ...status, alarms: [{ type: "NOSPACE", memberId: "1" }] };
  const metrics = { ok: true, value: parseMetrics(`${metric}\n${resource("/a/b/", 1e6, historyBytes)}`) };
  const survey = { members: [{ id: "1", name: "m1", state, endpoint: { url: "m1", metrics } }] } as unknown as Survey;
  const [finding] = checkAlarms(survey, () => ["etcdctl"]);
  return commands(finding as Finding).map((command) => command.split(" ")[1]!);
}

test("for a full disk, doctor advises compaction only with much history, and defragmentation with history or free pages", () => {
  assert.deepEqual(noSpaceAdvice("etcd_ts_disk_full 1", 2e8, 7e7), ["-h", "compaction", "defrag"]);
  assert.deepEqual(noSpaceAdvice("etcd_ts_disk_full 1", 2e8, 0, 1e6), ["-h", "defrag"]);
  assert.deepEqual(noSpaceAdvice("etcd_ts_disk_full 1", 2e8, 0), ["-h"]);
});

test("the member's disk-full metric decides whether NOSPACE is blamed on the disk or the quota; without it, both are named", () => {
  assert.deepEqual(noSpaceAdvice("etcd_ts_disk_full 1", 9e7, 0), ["-h"]);
  assert.deepEqual(noSpaceAdvice("etcd_ts_disk_full 0", 9e7, 0), ["defrag", "alarm"]);
  assert.deepEqual(noSpaceAdvice("etcd_ts_disk_full 0", 9e7, 7e7), ["compaction", "defrag", "alarm"]);
  assert.deepEqual(noSpaceAdvice("etcd_ts_disk_full 0", 2e8, 7e7), ["alarm"]);
  assert.deepEqual(noSpaceAdvice("", 9e7, 0), ["-h", "defrag", "alarm"]);
  assert.deepEqual(noSpaceAdvice("", 2e8, 0), ["-h", "alarm"]);
});
