/**
 * The dashboard and the alert rules parse, their expressions are balanced, and our server exposes every metric family
 * that they name. Families that appear only later, such as those of peers and alarms, are listed here.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { startEtcd } from "../../src/start/index.ts";
import { repository } from "../support/repository.ts";

const read = (name: string): string => readFileSync(join(repository, "contrib", name), "utf8");

/** Shown once there are peers, alarms, TLS, a backup, a source to follow, keys or quotas. */
const LATER: readonly string[] = [
  "etcd_ts_catch_up_not_gaining",
  "etcd_ts_certificate_not_after_timestamp_seconds",
  "etcd_ts_certificate_not_before_timestamp_seconds",
  "etcd_ts_cpu_wait_ratio",
  "etcd_ts_follow_lag_seconds",
  "etcd_ts_follow_state",
  "etcd_ts_member_sick",
  "etcd_ts_prefix_quota_bytes",
  "etcd_ts_prefix_quota_exceeded_writes_total",
  "etcd_ts_prefix_quota_used_bytes",
  "etcd_ts_quota_forecast_seconds",
  "etcd_ts_quota_refused_resource",
  "etcd_ts_resource_written_bytes_total",
  "etcd_ts_backup_ended",
  "etcd_ts_backup_failures_total",
  "etcd_ts_backup_rival_histories",
  "etcd_ts_backup_restorable_timestamp_seconds",
  "etcd_debugging_server_alarms",
  "etcd_network_peer_received_bytes_total",
  "etcd_network_peer_sent_bytes_total",
  "etcd_network_peer_round_trip_time_seconds",
];

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: { readonly summary: string };
  readonly labels: { readonly severity: string };
}

const rules = (parse(read("prometheus-rules.yaml")) as { groups: { rules: Rule[] }[] }).groups.flatMap(
  (group) => group.rules,
);
const dashboard = JSON.parse(read("grafana-dashboard.json")) as {
  panels: { id: number; title: string; targets: { expr: string }[] }[];
};
const expressions = [
  ...rules.map((rule) => ({ where: rule.alert, expr: rule.expr })),
  ...dashboard.panels.flatMap((panel) => panel.targets.map(({ expr }) => ({ where: panel.title, expr }))),
];

test("each alert rule has a severity and a summary, and rule names and panel IDs are unique", () => {
  for (const rule of rules) {
    assert.match(rule.alert, /^Etcd[A-Z][A-Za-z]+$/);
    assert.match(rule.labels.severity, /^(warning|critical)$/);
    assert.ok(rule.annotations.summary.length > 0);
  }
  assert.equal(new Set(rules.map((rule) => rule.alert)).size, rules.length);
  assert.equal(new Set(dashboard.panels.map((panel) => panel.id)).size, dashboard.panels.length);
  assert.ok(rules.length > 10 && dashboard.panels.length > 15);
});

test("brackets and quotes of every expression are balanced", () => {
  for (const { where, expr } of expressions) {
    const open: string[] = [];
    for (const c of expr.replace(/"(?:[^"\\]|\\.)*"/g, "")) {
      assert.notEqual(c, '"', where);
      if ("([{".includes(c)) open.push(c);
      else if (")]}".includes(c)) assert.equal(open.pop(), "([{"[")]}".indexOf(c)], `${where}: ${expr}`);
    }
    assert.deepEqual(open, [], `${where}: ${expr}`);
  }
});

test("every metric that alerts and dashboard name is on the metrics page", async () => {
  await using etcd = await startEtcd();
  const page = await (await fetch(`${etcd.clientUrl}/metrics`)).text();
  const families = new Set([...page.matchAll(/^# TYPE (\S+) /gm)].map((match) => match[1]!));
  for (const name of LATER) families.add(name);
  let named = 0;
  for (const { where, expr } of expressions) {
    for (const [name] of expr.matchAll(/\b(?:etcd|grpc_server|process|nodejs|os_fd)_[a-z0-9_]+/g)) {
      named++;
      assert.ok(families.has(name) || families.has(name.replace(/_bucket$/, "")), `${where}: ${name}`);
    }
  }
  assert.ok(named > 40);
});

test("the standby's pod has a priority, needs no address of its node, and is not restarted when it stops", () => {
  const { spec } = parse(read("kubeadm/etcd-follower.yaml"));
  const [{ livenessProbe, startupProbe }] = spec.containers;
  assert.equal(spec.priority, 2_000_001_000);
  assert.doesNotMatch(JSON.stringify(spec), /status\.(pod|host)IP/);
  assert.deepEqual([livenessProbe.httpGet.path, startupProbe.httpGet.path], ["/livez", "/livez"]);
});
